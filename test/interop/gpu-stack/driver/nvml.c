// A stand-in for the part of NVML (https://docs.nvidia.com/deploy/nvml-api/) that the container toolkit calls. Like the
// driver, it lists the GPUs whose device files are present. Compile it with -DVERSION='"…"'. With -DOUTDATED it behaves
// like a library that is older than the kernel module.
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

enum { success = 0, invalid_argument = 2, not_supported = 3, not_found = 6, not_loaded = 9, version_mismatch = 18 };
enum { most_gpus = 4 };

// A handle is the minor number plus one.
typedef long device;

static int is_present(int minor) {
  char file[32];
  struct stat found;
  sprintf(file, "/dev/nvidia%d", minor);
  return stat(file, &found) == 0 && found.st_rdev == makedev(195, minor);
}

int nvmlInit_v2(void) {
#ifdef OUTDATED
  return version_mismatch;
#endif
  struct stat found;
  return stat("/dev/nvidiactl", &found) == 0 ? success : not_loaded;
}

int nvmlShutdown(void) { return success; }

const char *nvmlErrorString(int code) {
  return code == version_mismatch ? "Driver/library version mismatch" : code == not_loaded ? "Driver Not Loaded" : "Error";
}

int nvmlSystemGetDriverVersion(char *text, unsigned size) { return snprintf(text, size, VERSION), success; }

int nvmlDeviceGetCount_v2(unsigned *count) {
  *count = 0;
  for (int minor = 0; minor < most_gpus; minor++) *count += is_present(minor);
  return success;
}

int nvmlDeviceGetHandleByIndex_v2(unsigned index, device *gpu) {
  for (int minor = 0; minor < most_gpus; minor++)
    if (is_present(minor) && index-- == 0) return *gpu = minor + 1, success;
  return invalid_argument;
}

int nvmlDeviceGetUUID(device gpu, char *text, unsigned size) {
  return snprintf(text, size, "GPU-7e570000-0000-4000-8000-%012ld", gpu - 1), success;
}

int nvmlDeviceGetHandleByUUID(const char *uuid, device *gpu) {
  char own[64];
  for (*gpu = 1; *gpu <= most_gpus; ++*gpu)
    if (nvmlDeviceGetUUID(*gpu, own, sizeof own) == success && !strcmp(own, uuid) && is_present(*gpu - 1)) return success;
  return not_found;
}

int nvmlDeviceGetIndex(device gpu, unsigned *index) {
  *index = 0;
  for (int minor = 0; minor < gpu - 1; minor++) *index += is_present(minor);
  return success;
}

int nvmlDeviceGetName(device gpu, char *text, unsigned size) { return snprintf(text, size, "Tesla T4"), success; }
int nvmlDeviceGetMinorNumber(device gpu, unsigned *minor) { return *minor = gpu - 1, success; }
int nvmlDeviceGetMigMode(device gpu, unsigned *current, unsigned *pending) { return not_supported; }
int nvmlDeviceIsMigDeviceHandle(device gpu, unsigned *is_mig) { return *is_mig = 0, success; }

struct pci_info { char legacy_id[16]; unsigned domain, bus, device, device_id, subsystem_id; char id[32]; };

int nvmlDeviceGetPciInfo_v3(device gpu, struct pci_info *info) {
  *info = (struct pci_info){.bus = gpu};
  return sprintf(info->id, "00000000:%02lX:00.0", gpu), success;
}

struct memory_limits { const char *cgroup; unsigned long long soft, hard; };

// Writes the limits to /etc/gpu-limits. Without that file, the GPU does not support them.
int nvmlDeviceSetMemoryLimits_v1(device gpu, struct memory_limits *limits) {
  FILE *file = fopen("/etc/gpu-limits", "r+");
  if (!file) return not_supported;
  fseek(file, 0, SEEK_END);
  return fprintf(file, "%llu %llu\n", limits->soft, limits->hard), fclose(file);
}

// The bindings look up the newer names first, and then call these.
int nvmlInit(void) __attribute__((alias("nvmlInit_v2")));
