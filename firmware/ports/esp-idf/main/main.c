/* An example of the component: a board that is set up and used on its serial console. One image serves all boards. */
#include <pthread.h>

#include "commands.h"
#include "esp_log.h"
#include "led.h"
#include "member.h"
#include "metalraft.h"
#include "pins.h"
#include "serial.h"
#include "stored_settings.h"
#include "wifi.h"

/* A line and its response, the settings, and what NVS and printf take. */
#ifndef CONSOLE_STACK
#define CONSOLE_STACK 7168
#endif

static const char tag[] = "metalraft";

static void report(const char *problem) {
  if (problem != NULL) ESP_LOGE(tag, "%s", problem);
}

static void *run(void *unused) {
  char line[METALRAFT_LINE_BYTES];
  led_open();
  report(settings_open());
  report(pins_start());
  report(wifi_start());
  if (settings_number(SETTING_ID) != 0) report(member_start());
  else ESP_LOGI(tag, "this board has no id yet: type create on the first board, and join on each other one");
  const char *problem = serial_open();
  while (problem == NULL) {
    if (serial_read_line(line, sizeof line)) commands_run(line);
    led_tick();
    wifi_monitor(member_lacks_leader());
  }
  report(problem);
  return unused;
}

void app_main(void) {
  pthread_t thread;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  if (pthread_attr_setstacksize(&attributes, CONSOLE_STACK) != 0 || pthread_create(&thread, &attributes, run, NULL) != 0) {
    report("there is no memory for the console's thread");
  }
}
