/* The console's commands: help, setup, join, erase and restart here, those of pins.h, and all others by the component. */
#ifndef ESP_COMMANDS_H
#define ESP_COMMANDS_H

/* Carries out a line, which it changes, and prints one line in response. */
void commands_run(char *line);

#endif
