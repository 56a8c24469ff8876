#pragma once
#include <sys/time.h>
typedef struct {
  unsigned long bits[2];
} fd_set;
#define FD_ZERO(set) ((set)->bits[0] = (set)->bits[1] = 0)
#define FD_SET(fd, set) ((set)->bits[(fd) / 32] |= 1ul << (fd) % 32)
#define FD_ISSET(fd, set) ((set)->bits[(fd) / 32] >> (fd) % 32 & 1)
int select(int count, fd_set *readable, fd_set *writable, fd_set *failed, struct timeval *patience);
