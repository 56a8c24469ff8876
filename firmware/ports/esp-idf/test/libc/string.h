#pragma once
#include <stddef.h>
int memcmp(const void *left, const void *right, size_t length);
void *memcpy(void *into, const void *from, size_t length);
void *memmove(void *into, const void *from, size_t length);
void *memset(void *into, int byte, size_t length);
char *strchr(const char *text, int character);
int strcmp(const char *left, const char *right);
size_t strcspn(const char *text, const char *characters);
size_t strspn(const char *text, const char *characters);
char *strerror(int error);
size_t strlen(const char *text);
int strncmp(const char *left, const char *right, size_t length);
char *strrchr(const char *text, int character);
void *memchr(const void *bytes, int byte, size_t length);
char *strcpy(char *into, const char *from);
char *strstr(const char *text, const char *part);
