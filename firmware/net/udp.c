#include "udp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "resolver.h"

/* Splits "host:port". Returns NULL, or the problem. */
static const char *split(const char *text, size_t length, char host[MR_RESOLVER_HOST], uint16_t *port) {
  size_t digits_at = length;
  uint32_t number = 0;
  while (digits_at > 0 && text[digits_at - 1] != ':') digits_at--;
  if (digits_at == 0 || digits_at > MR_RESOLVER_HOST) return "write host:port";
  for (size_t i = digits_at; i < length && number <= UINT16_MAX; i++) {
    number = text[i] >= '0' && text[i] <= '9' ? number * 10 + (uint32_t)(text[i] - '0') : UINT32_MAX;
  }
  if (digits_at == length || number > UINT16_MAX) return "a port is a number up to 65535";
  memcpy(host, text, digits_at - 1);
  host[digits_at - 1] = '\0';
  *port = htons((uint16_t)number);
  return NULL;
}

static void set_option(int descriptor, int option) {
  const int on = 1;
  (void)setsockopt(descriptor, SOL_SOCKET, option, &on, sizeof on);
}

static int is_loopback(uint32_t host) { return ntohl(host) >> 24 == 127; }

/* A cluster on one computer keeps its broadcasts there. */
static struct sockaddr_in broadcast_address(int is_local, uint16_t port) {
  const uint32_t host = htonl(is_local ? UINT32_C(0x7fffffff) : UINT32_MAX);
  return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = port, .sin_addr = {.s_addr = host}};
}

static const char *bind_socket(mr_udp *udp, struct sockaddr_in *own) {
  socklen_t length = sizeof *own;
  if (fcntl(udp->socket, F_SETFL, O_NONBLOCK) != 0) return strerror(errno);
  if (bind(udp->socket, (const struct sockaddr *)own, sizeof *own) != 0) {
    return errno == EADDRINUSE ? "the port is taken: stop the process that has it, or give another" : strerror(errno);
  }
  if (getsockname(udp->socket, (struct sockaddr *)own, &length) != 0) return strerror(errno);
  udp->host = own->sin_addr.s_addr;
  udp->port = ntohs(own->sin_port);
  set_option(udp->socket, SO_BROADCAST);
  return NULL;
}

const char *mr_udp_open(mr_udp *udp, const char *address, void (*log)(void *context, const char *line)) {
  char host[MR_RESOLVER_HOST];
  struct sockaddr_in own = {.sin_family = AF_INET};
  uint32_t ip = 0;
  *udp = (mr_udp){.socket = -1, .broadcasts = -1, .log = log};
  const char *problem = split(address, strlen(address), host, &own.sin_port);
  if (problem != NULL) return problem;
  if (inet_pton(AF_INET, host, &ip) != 1 && !mr_resolve(host, &ip)) return "the name is not known: write an IPv4 address";
  own.sin_addr.s_addr = ip;
  udp->socket = socket(AF_INET, SOCK_DGRAM, 0);
  problem = udp->socket < 0 ? strerror(errno) : bind_socket(udp, &own);
  if (problem != NULL) mr_udp_close(udp);
  return problem;
}

void mr_udp_hear_broadcasts(mr_udp *udp) {
  const struct sockaddr_in all = broadcast_address(is_loopback(udp->host), htons(udp->port));
  const int second = udp->host == 0 ? -1 : socket(AF_INET, SOCK_DGRAM, 0);
  if (second < 0) return;
  set_option(second, SO_REUSEADDR);
  if (fcntl(second, F_SETFL, O_NONBLOCK) == 0 && bind(second, (const struct sockaddr *)&all, sizeof all) == 0) udp->broadcasts = second;
  else close(second);
}

void mr_udp_close(mr_udp *udp) {
  mr_resolver_cancel_all();
  if (udp->socket < 0) return;
  if (udp->broadcasts >= 0) close(udp->broadcasts);
  close(udp->socket);
  udp->socket = udp->broadcasts = -1;
}

static void take_lookups(mr_udp *udp) {
  char line[MR_RESOLVER_HOST + 80];
  for (mr_lookup lookup; mr_resolver_take(&lookup);) {
    if (lookup.is_found) {
      mr_peers_set(&udp->peers, lookup.member, lookup.ip, lookup.port);
      continue;
    }
    snprintf(line, sizeof line, "the name of node %lu, \"%s\", is not found; trying again", (unsigned long)lookup.member,
             lookup.host);
    udp->log(udp, line);
  }
}

static ssize_t receive_on(mr_udp *udp, int descriptor, uint8_t *into, uint32_t capacity) {
  ssize_t length;
  do {
    socklen_t size = sizeof udp->source;
    length = recvfrom(descriptor, into, capacity, 0, (struct sockaddr *)&udp->source, &size);
  } while (length < 0 && errno == EINTR);
  return length;
}

uint32_t mr_udp_receive(void *context, uint8_t *into, uint32_t capacity) {
  mr_udp *udp = context;
  /* An empty datagram is as none: the next tick finds what comes after it. */
  ssize_t length = receive_on(udp, udp->socket, into, capacity);
  if (length < 0 && udp->broadcasts >= 0) length = receive_on(udp, udp->broadcasts, into, capacity);
  if (length < 0) take_lookups(udp);
  return length < 0 ? 0 : (uint32_t)length;
}

void mr_udp_note_sender(void *context, uint32_t member) {
  mr_udp *udp = context;
  mr_peers_guess(&udp->peers, member, udp->source.sin_addr.s_addr, udp->source.sin_port);
}

/* A datagram that the system does not take is lost, as on any network. */
static void send_to(mr_udp *udp, const struct sockaddr_in *address, const uint8_t *datagram, uint32_t length) {
  (void)sendto(udp->socket, datagram, length, 0, (const struct sockaddr *)address, sizeof *address);
}

void mr_udp_reply(void *context, const uint8_t *datagram, uint32_t length) {
  mr_udp *udp = context;
  send_to(udp, &udp->source, datagram, length);
}

uint32_t mr_udp_last_sender(void *context) {
  const mr_udp *udp = context;
  return mr_peers_at(&udp->peers, udp->source.sin_addr.s_addr, udp->source.sin_port);
}

void mr_udp_send(void *context, uint32_t to, const uint8_t *datagram, uint32_t length) {
  mr_udp *udp = context;
  const mr_peer *peer = mr_peers_find(&udp->peers, to);
  if (peer == NULL) return;
  const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = peer->port, .sin_addr = {.s_addr = peer->host}};
  send_to(udp, &address, datagram, length);
}

int mr_udp_locate(void *context, uint32_t member, const uint8_t *address, uint32_t length) {
  mr_udp *udp = context;
  mr_lookup lookup = {.member = member};
  mr_resolver_cancel(member);
  if (length == 0) {
    mr_peers_forget(&udp->peers, member);
    return 1;
  }
  const uint8_t *comma = memchr(address, ',', length);
  if (split((const char *)address, comma == NULL ? length : (size_t)(comma - address), lookup.host, &lookup.port) != NULL) {
    return 0;
  }
  if (inet_pton(AF_INET, lookup.host, &lookup.ip) != 1) return mr_resolver_add(&lookup);
  return mr_peers_set(&udp->peers, member, lookup.ip, lookup.port);
}

void mr_udp_move(void *context, uint32_t member) {
  mr_udp *udp = context;
  mr_resolver_cancel(member);
  mr_peers_move(&udp->peers, member, udp->source.sin_addr.s_addr, udp->source.sin_port);
}

void mr_udp_broadcast(void *context, uint32_t member, const uint8_t *datagram, uint32_t length) {
  mr_udp *udp = context;
  const mr_peer *peer = mr_peers_find(&udp->peers, member);
  if (peer == NULL) return;
  const struct sockaddr_in all = broadcast_address(is_loopback(udp->host) || is_loopback(peer->host), peer->port);
  send_to(udp, &all, datagram, length);
}
