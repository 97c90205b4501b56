// A stand-in for nvidia-smi, which needs undocumented parts of NVML. It loads the library as the real program does, so it
// works in a container only if the toolkit has set up the files. Messages and exit codes are those of version 550.
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

// C23 has no function types without prototypes. Each argument of these calls fits into a pointer.
#define NVML(name) ((int (*)(void *, ...))dlsym(library, "nvml" name))

static const char *const gpu_xml =
  "<gpu id=\"00000000:%02X:00.0\"><product_name>Tesla T4</product_name><uuid>%s</uuid><minor_number>%u</minor_number>"
  "<fb_memory_usage><total>15360 MiB</total><used>0 MiB</used></fb_memory_usage><processes></processes></gpu>\n";

int main(int count, char **words) {
  void *library = dlopen("libnvidia-ml.so.1", RTLD_NOW);
  if (!library) return puts("NVIDIA-SMI couldn't find libnvidia-ml.so library in your system."), 12;
  int error = NVML("Init_v2")(NULL);
  if (error) return printf("Failed to initialize NVML: %s\n", ((char *(*)(int))dlsym(library, "nvmlErrorString"))(error)), error;
  if (count > 1 && !strcmp(words[1], "topo")) return 3;

  int is_xml = count > 2 && !strcmp(words[2], "-x");
  char text[96];
  unsigned gpus, minor;
  NVML("DeviceGetCount_v2")(&gpus);
  if (!gpus) return puts("No devices were found"), 6;
  NVML("SystemGetDriverVersion")(text, sizeof text);
  if (is_xml) printf("<nvidia_smi_log><driver_version>%s</driver_version><attached_gpus>%u</attached_gpus>\n", text, gpus);
  for (unsigned index = 0; index < gpus; index++) {
    void *gpu;
    NVML("DeviceGetHandleByIndex_v2")((void *)(long)index, &gpu);
    NVML("DeviceGetUUID")(gpu, text, sizeof text);
    NVML("DeviceGetMinorNumber")(gpu, &minor);
    if (is_xml) printf(gpu_xml, minor + 1, text, minor);
    else printf("GPU %u: Tesla T4 (UUID: %s)\n", index, text);
  }
  if (is_xml) puts("</nvidia_smi_log>");
}
