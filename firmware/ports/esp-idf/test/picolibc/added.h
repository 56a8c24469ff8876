/*
 * The types and constants that ESP-IDF 6 and its toolchain add to picolibc, as far as WAMR uses them. MALLOC_CAP_EXEC is not among them.
 * Most of their functions are left undeclared, which the component's flags allow.
 */
#pragma once
#include <assert.h>
#include <sys/time.h>
#include <sys/types.h>
#include <time.h>

/* Debian's picolibc still includes <sys/stat.h> from here. That of ESP-IDF 6 does not. */
#define _SYS_STAT_H
#include <fcntl.h>

#include "../libc/pthread.h"
#include "../stubs/esp_pthread.h"
#include "../stubs/esp_timer.h"

#define ESP_IDF_VERSION_VAL(major, minor, patch) ((major) << 16 | (minor) << 8 | (patch))
#define ESP_IDF_VERSION ESP_IDF_VERSION_VAL(6, 0, 2)

typedef unsigned pthread_mutexattr_t, pthread_rwlock_t, socklen_t;
enum { PTHREAD_CREATE_JOINABLE = 1, PTHREAD_MUTEX_RECURSIVE, PTHREAD_STACK_MIN, SOCK_DGRAM, SOCK_STREAM, SOL_SOCKET, SO_TYPE };

struct iovec {
  void *iov_base;
  size_t iov_len;
};

typedef struct DIR DIR;
struct dirent {
  ino_t d_ino;
  uint8_t d_type;
  char d_name[256];
};
DIR *fdopendir(int fd);
struct dirent *readdir(DIR *directory);

#define MALLOC_CAP_8BIT 4
void *heap_caps_malloc(size_t size, uint32_t caps);
