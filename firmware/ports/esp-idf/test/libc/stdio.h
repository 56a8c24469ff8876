#pragma once
#include <stddef.h>
typedef struct fake_file FILE;
extern FILE *stderr;
int printf(const char *format, ...) __attribute__((format(printf, 1, 2)));
int fprintf(FILE *stream, const char *format, ...) __attribute__((format(printf, 2, 3)));
int snprintf(char *into, size_t capacity, const char *format, ...) __attribute__((format(printf, 3, 4)));
size_t fwrite(const void *bytes, size_t size, size_t count, FILE *stream);
int fflush(FILE *stream);
int fileno(FILE *stream);
