// A stand-in for libcuda.so.1, with the states and errors that NVIDIA's driver API reference gives the checkpoint calls.
// Each process has a file in /gpu: its record, and then its GPU memory. It holds a lock on that file while it lives.
// With -DSMI, this is a filter that adds the processes to nvidia-smi's XML. With -DTRAIN, it is a job.
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RUNNING, LOCKED, CHECKPOINTED, FAILED };
enum { SUCCESS, OUT_OF_MEMORY = 2, NOT_INITIALIZED = 3, OPERATING_SYSTEM = 304, ILLEGAL_STATE = 401 };
typedef struct { char gpu[64]; long container, bytes; int state; } Record;

/** Returns the next live process that has memory on a GPU, and its PID in this namespace. */
static int next_user(DIR *directory, const char *gpu, long except, Record *record, int *pid) {
  for (struct dirent *entry; (entry = readdir(directory));) {
    // Closing a file of its own would release this process's lock.
    if (strncmp(entry->d_name, "process-", 8) || atol(entry->d_name + 8) == except) continue;
    int file = openat(dirfd(directory), entry->d_name, O_RDONLY);
    struct flock lock = {.l_type = F_WRLCK};
    int is_live = read(file, record, sizeof *record) == sizeof *record && !fcntl(file, F_GETLK, &lock) && lock.l_type != F_UNLCK;
    close(file);
    *pid = lock.l_pid;
    if (is_live && record->state != CHECKPOINTED && !strcmp(record->gpu, gpu)) return 1;
  }
  return 0;
}

#ifdef SMI
int main(int, char **argv) {
  char line[4096], gpu[64] = "";
  while (fgets(line, sizeof line, stdin)) {
    sscanf(line, "<uuid>%63[^<]", gpu);
    int is_list = !strncmp(line, "<processes>", 11), is_usage = !strncmp(line, "<fb_memory_usage>", 17), pid;
    long used = 0;
    Record record;
    DIR *directory = opendir(argv[1]);
    if (is_list) printf("<processes>");
    while ((is_list || is_usage) && next_user(directory, gpu, 0, &record, &pid)) {
      used += record.bytes >> 20;
      if (is_list) printf("<process_info><pid>%d</pid><type>C</type><process_name>train</process_name><used_memory>%ld MiB</used_memory></process_info>", pid, record.bytes >> 20);
    }
    closedir(directory);
    if (is_usage) printf("%.*s<used>%ld MiB</used></fb_memory_usage>\n", (int)(strstr(line, "<used>") - line), line, used);
    else fputs(line + (is_list ? 11 : 0), stdout);
  }
}
#else
static int own = -1, is_initialized;

static long container(void) {
  struct stat namespace;
  stat("/proc/self/ns/pid", &namespace);
  return namespace.st_ino;
}

static int open_process(int pid, int flags) {
  char name[99];
  sprintf(name, "/gpu/process-%ld-%d", container(), pid);
  return open(name, O_RDWR | flags, 0666);
}

static int violation(const char *what) {
  dprintf(open("/gpu/violations", O_WRONLY | O_APPEND), "%s\n", what);
  return OUT_OF_MEMORY;
}

/** The tests have no shares, and their jobs fill a GPU. */
static int is_taken(const char *gpu) {
  Record record;
  int pid;
  DIR *directory = opendir("/gpu");
  int found = next_user(directory, gpu, container(), &record, &pid);
  closedir(directory);
  return found;
}

/** A file such as /gpu/fail-Restore, hang-Lock or slow-Checkpoint applies to one call. */
static int has_fault(const char *kind, const char *call) {
  char name[99];
  sprintf(name, "/gpu/%s-%s", kind, call);
  return !unlink(name);
}

static long memory_limit(void) {
  long bytes = 0;
  FILE *file = fopen("/sys/fs/cgroup/memory.max", "r") ?: fopen("/sys/fs/cgroup/memory/memory.limit_in_bytes", "r");
  return file && fscanf(file, "%ld", &bytes) == 1 ? bytes : 1L << 60;
}

static int change(const char *call, int pid, int from, int to) {
  Record record;
  int file = open_process(pid, 0), code = SUCCESS;
  if (!is_initialized || read(file, &record, sizeof record) != sizeof record) return NOT_INITIALIZED;
  if (record.state != from) return ILLEGAL_STATE;
  if (has_fault("hang", call)) pause();
  if (has_fault("slow", call)) sleep(3);
  if (has_fault("fail", call)) code = OPERATING_SYSTEM;
  else if (to == CHECKPOINTED && memory_limit() < record.bytes) code = violation("a save exceeded the memory limit");
  else if (from == CHECKPOINTED && is_taken(record.gpu)) code = violation("a restore met a full GPU");
  record.state = !code ? to : from == CHECKPOINTED ? CHECKPOINTED : FAILED;
  pwrite(file, &record, sizeof record, 0);
  return code;
}

int cuCheckpointProcessLock(int pid, void *) { return change("Lock", pid, RUNNING, LOCKED); }
int cuCheckpointProcessCheckpoint(int pid, void *) { return change("Checkpoint", pid, LOCKED, CHECKPOINTED); }
int cuCheckpointProcessRestore(int pid, void *) { return change("Restore", pid, CHECKPOINTED, LOCKED); }
int cuCheckpointProcessUnlock(int pid, void *) { return change("Unlock", pid, LOCKED, RUNNING); }

int cuCheckpointProcessGetState(int pid, int *state) {
  Record record;
  if (read(open_process(pid, 0), &record, sizeof record) != sizeof record) return NOT_INITIALIZED;
  *state = record.state;
  return SUCCESS;
}

int cuInit(unsigned) { return is_initialized = 1, SUCCESS; }
int cuDeviceGet(int *device, int) { return *device = 0, SUCCESS; }
int cuDevicePrimaryCtxRetain(void **context, int) { return *context = &own, SUCCESS; }
int cuCtxSetCurrent(void *context) { return context == &own ? SUCCESS : NOT_INITIALIZED; }

int cuMemAlloc_v2(long *address, long bytes) {
  Record record = {.container = container(), .bytes = bytes};
  strncpy(record.gpu, getenv("NVIDIA_VISIBLE_DEVICES"), 63);
  if (is_taken(record.gpu)) return violation("a GPU had two owners");
  own = open_process(getpid(), O_CREAT | O_TRUNC);
  // A later container can get the same numbers, with another user.
  fchmod(own, 0666);
  fcntl(own, F_SETLK, &(struct flock){.l_type = F_WRLCK});
  write(own, &record, sizeof record);
  *address = sizeof record;
  return SUCCESS;
}

/** CUDA calls block while the process is locked. */
static int until_unlocked(void) {
  Record record;
  while (pread(own, &record, sizeof record, 0) && record.state != RUNNING) usleep(10000);
  return own;
}

int cuMemcpyHtoD_v2(long to, void *from, long bytes) { return pwrite(until_unlocked(), from, bytes, to) != bytes; }
int cuMemcpyDtoH_v2(void *to, long from, long bytes) { return pread(until_unlocked(), to, bytes, from) != bytes; }

#ifdef TRAIN
static void save(int) { _exit(write(1, "saved\n", 6) != 6); }

/** Counts steps in 600 MiB of GPU memory. With an argument, it handles SIGTERM. */
int main(int argc, char **) {
  long address, step = 0;
  if (argc > 1) signal(SIGTERM, save);
  if (cuMemAlloc_v2(&address, 600 << 20)) return 1;
  for (cuMemcpyHtoD_v2(address, &step, 8);; usleep(200000)) {
    cuMemcpyDtoH_v2(&step, address, 8);
    dprintf(1, "step %ld\n", ++step);
    cuMemcpyHtoD_v2(address, &step, 8);
  }
}
#endif
#endif
