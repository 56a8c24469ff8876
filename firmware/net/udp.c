#include "udp.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Reads "host:port". Answers NULL, or what is wrong. */
static const char *resolve(const char *text, struct sockaddr_in *address) {
  char host[POSIX_ADDRESS];
  const char *colon = strrchr(text, ':');
  if (colon == NULL || (size_t)(colon - text) >= sizeof host) return "write host:port";
  /* The system would take the rest of a division by 65536. */
  const size_t digits = strspn(colon + 1, "0123456789");
  if (digits == 0 || digits > 5 || colon[1 + digits] != '\0' || strtoul(colon + 1, NULL, 10) > UINT16_MAX) {
    return "a port is a number up to 65535";
  }
  memcpy(host, text, (size_t)(colon - text));
  host[colon - text] = '\0';
  const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
  struct addrinfo *found = NULL;
  const int answer = getaddrinfo(host, colon + 1, &hints, &found);
  if (answer != 0) return gai_strerror(answer);
  memcpy(address, found->ai_addr, sizeof *address);
  freeaddrinfo(found);
  return NULL;
}

const char *posix_datagrams_open(posix_datagrams *datagrams, const char *address) {
  struct sockaddr_in own;
  socklen_t length = sizeof own;
  memset(datagrams, 0, sizeof *datagrams);
  const char *problem = resolve(address, &own);
  if (problem != NULL) return problem;
  datagrams->socket = socket(AF_INET, SOCK_DGRAM, 0);
  if (datagrams->socket < 0) return strerror(errno);
  if (fcntl(datagrams->socket, F_SETFL, O_NONBLOCK) != 0) return strerror(errno);
  if (bind(datagrams->socket, (const struct sockaddr *)&own, sizeof own) != 0) {
    return errno == EADDRINUSE ? "the port is taken: stop the process that has it, or give another" : strerror(errno);
  }
  if (getsockname(datagrams->socket, (struct sockaddr *)&own, &length) != 0) return strerror(errno);
  datagrams->port = ntohs(own.sin_port);
  return NULL;
}

uint32_t posix_receive(posix_datagrams *datagrams, uint8_t *into, uint32_t capacity) {
  ssize_t length;
  /* An empty datagram is as none: the next turn finds what comes after it. */
  do {
    socklen_t size = sizeof datagrams->source;
    length = recvfrom(datagrams->socket, into, capacity, 0, (struct sockaddr *)&datagrams->source, &size);
  } while (length < 0 && errno == EINTR);
  return length < 0 ? 0 : (uint32_t)length;
}

void posix_heard(posix_datagrams *datagrams, uint32_t member) {
  mr_peers_guess(&datagrams->peers, member, datagrams->source.sin_addr.s_addr, datagrams->source.sin_port);
}

static void send_there(posix_datagrams *datagrams, const struct sockaddr_in *address, const uint8_t *datagram,
                       uint32_t length) {
  /* What the system does not take is lost, as on any network. */
  (void)sendto(datagrams->socket, datagram, length, 0, (const struct sockaddr *)address, sizeof *address);
}

void posix_reply(posix_datagrams *datagrams, const uint8_t *datagram, uint32_t length) {
  send_there(datagrams, &datagrams->source, datagram, length);
}

uint32_t posix_sender(const posix_datagrams *datagrams) {
  return mr_peers_at(&datagrams->peers, datagrams->source.sin_addr.s_addr, datagrams->source.sin_port);
}

void posix_send(posix_datagrams *datagrams, uint32_t to, const uint8_t *datagram, uint32_t length) {
  const mr_peer *peer = mr_peers_find(&datagrams->peers, to);
  if (peer == NULL) return;
  const struct sockaddr_in address = {
      .sin_family = AF_INET, .sin_port = peer->port, .sin_addr = {.s_addr = peer->host}};
  send_there(datagrams, &address, datagram, length);
}

int posix_locate(posix_datagrams *datagrams, uint32_t member, const uint8_t *address, uint32_t length) {
  char text[POSIX_ADDRESS];
  struct sockaddr_in found;
  if (length == 0) {
    mr_peers_forget(&datagrams->peers, member);
    return 1;
  }
  if (length >= sizeof text) return 0;
  memcpy(text, address, length);
  text[length] = '\0';
  text[strcspn(text, ",")] = '\0';
  if (resolve(text, &found) != NULL) return 0;
  return mr_peers_set(&datagrams->peers, member, found.sin_addr.s_addr, found.sin_port);
}
