/* The member's task as FreeRTOS sees it: its priority and core, its watchdog, its sleep. */
#ifndef ESP_MEMBER_TASK_H
#define ESP_MEMBER_TASK_H

#include <stdbool.h>
#include <stdint.h>

/* Starts it as a POSIX thread, because WAMR needs one. Returns whether there was memory for it. */
bool mr_task_start(void *(*run)(void *));

/* On the task: before its loop, in each pass, and after it. The first returns NULL, or the problem. */
const char *mr_task_begin(void);
void mr_task_feed_watchdog(void);
void mr_task_end(void);

/* On the task: sleeps until a socket has a datagram, or until another task calls mr_task_wake, for at most `ms`. */
void mr_task_sleep(int datagrams, int32_t ms);
void mr_task_wake(void);

#endif
