#pragma once
unsigned sleep(unsigned seconds);
int usleep(unsigned long microseconds);
int close(int file);
int fsync(int file);
