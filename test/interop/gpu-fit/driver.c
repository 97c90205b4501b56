/* Stands in for libcuda. It reports the version in $DRIVER_CUDA, such as 12040, and has no device. */
#include <stdlib.h>
#include <string.h>

enum { SUCCESS = 0, NO_DEVICE = 100 };

static int no_device(void) { return NO_DEVICE; }

int cuDriverGetVersion(int *version) {
  *version = atoi(getenv("DRIVER_CUDA"));
  return SUCCESS;
}

int cuInit(unsigned flags) { return NO_DEVICE; }

int cuGetProcAddress_v2(const char *symbol, void **function, int version, unsigned long flags, int *status) {
  *function = no_device;
  if (strcmp(symbol, "cuDriverGetVersion") == 0) *function = cuDriverGetVersion;
  if (strcmp(symbol, "cuGetProcAddress") == 0) *function = cuGetProcAddress_v2;
  if (status) *status = SUCCESS;
  return SUCCESS;
}
