#pragma once
#include <stddef.h>
#include <stdint.h>
#include "lwip/inet.h"
typedef int ssize_t;
typedef uint8_t sa_family_t;
typedef uint16_t in_port_t;
typedef uint32_t socklen_t;
struct sockaddr_in {
  uint8_t sin_len;
  sa_family_t sin_family;
  in_port_t sin_port;
  struct in_addr sin_addr;
  char sin_zero[8];
};
struct sockaddr {
  uint8_t sa_len;
  sa_family_t sa_family;
  char sa_data[14];
};
#define AF_INET 2
#define SOCK_DGRAM 2
#define MSG_DONTWAIT 0x08
#define SOL_SOCKET 0xfff
#define SO_REUSEADDR 0x0004
#define SO_BROADCAST 0x0020
int setsockopt(int socket, int level, int name, const void *value, socklen_t length);
int socket(int domain, int type, int protocol);
int bind(int socket, const struct sockaddr *name, socklen_t length);
int getsockname(int socket, struct sockaddr *name, socklen_t *length);
ssize_t recvfrom(int socket, void *into, size_t length, int flags, struct sockaddr *from, socklen_t *from_length);
ssize_t sendto(int socket, const void *bytes, size_t length, int flags, const struct sockaddr *to, socklen_t to_length);
int inet_pton(int family, const char *text, void *address);
