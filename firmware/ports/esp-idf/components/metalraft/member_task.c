#include "member_task.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stddef.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <unistd.h>

#include "esp_pthread.h"
#include "esp_task_wdt.h"
#include "sdkconfig.h"

/* The longest sleep in ms, well below the watchdog's shortest timeout; and the same if there is no socket to end it. */
#ifndef MAX_SLEEP
#define MAX_SLEEP 100
#endif
#define MAX_POLLING_SLEEP 10

/* `select` waits only for sockets, so other tasks send a datagram to this one on loopback. It stays open for good. */
static int alarm_socket = -1;
static struct sockaddr_in alarm_address;

static bool create_thread(void *(*run)(void *)) {
  pthread_t thread;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  const bool is_started = pthread_attr_setstacksize(&attributes, CONFIG_METALRAFT_THREAD_STACK) == 0 &&
                          pthread_create(&thread, &attributes, run, NULL) == 0;
  pthread_attr_destroy(&attributes);
  return is_started;
}

/* ESP-IDF takes a new thread's settings from its creator, which gets its own back afterwards. */
bool mr_task_start(void *(*run)(void *)) {
  esp_pthread_cfg_t before;
  if (esp_pthread_get_cfg(&before) != ESP_OK) before = esp_pthread_get_default_config();
  esp_pthread_cfg_t wanted = before;
  wanted.thread_name = "metalraft";
  if (CONFIG_METALRAFT_TASK_PRIORITY > 0) wanted.prio = CONFIG_METALRAFT_TASK_PRIORITY;
  if (CONFIG_METALRAFT_TASK_CORE >= 0) wanted.pin_to_core = CONFIG_METALRAFT_TASK_CORE;
  const bool is_started = esp_pthread_set_cfg(&wanted) == ESP_OK && create_thread(run);
  (void)esp_pthread_set_cfg(&before);
  return is_started;
}

static void open_alarm(void) {
  struct sockaddr *address = (struct sockaddr *)&alarm_address;
  socklen_t length = sizeof alarm_address;
  const int opened = socket(AF_INET, SOCK_DGRAM, 0);
  if (opened < 0) return;
  alarm_address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
  if (bind(opened, address, length) == 0 && getsockname(opened, address, &length) == 0) alarm_socket = opened;
  else close(opened);
}

const char *mr_task_begin(void) {
  if (alarm_socket < 0) open_alarm();
#ifdef CONFIG_METALRAFT_TASK_WATCHDOG
  if (esp_task_wdt_add(NULL) != ESP_OK) return "the task watchdog does not run: call esp_task_wdt_init first";
#endif
  return NULL;
}

void mr_task_feed_watchdog(void) {
#ifdef CONFIG_METALRAFT_TASK_WATCHDOG
  (void)esp_task_wdt_reset();
#endif
}

void mr_task_end(void) {
#ifdef CONFIG_METALRAFT_TASK_WATCHDOG
  (void)esp_task_wdt_delete(NULL);
#endif
}

void mr_task_sleep(int datagrams, int32_t ms) {
  const int32_t limit = alarm_socket < 0 ? MAX_POLLING_SLEEP : MAX_SLEEP;
  if (ms > limit) ms = limit;
  struct timeval timeout = {ms / 1000, ms % 1000 * 1000};
  fd_set sockets;
  char byte;
  FD_ZERO(&sockets);
  FD_SET(datagrams, &sockets);
  if (alarm_socket >= 0) FD_SET(alarm_socket, &sockets);
  const int ready = select((datagrams > alarm_socket ? datagrams : alarm_socket) + 1, &sockets, NULL, NULL, &timeout);
  if (ready > 0 && alarm_socket >= 0 && FD_ISSET(alarm_socket, &sockets)) (void)recvfrom(alarm_socket, &byte, 1, MSG_DONTWAIT, NULL, NULL);
}

void mr_task_wake(void) {
  if (alarm_socket >= 0) (void)sendto(alarm_socket, "", 1, 0, (const struct sockaddr *)&alarm_address, sizeof alarm_address);
}
