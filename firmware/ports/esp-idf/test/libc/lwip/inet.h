#pragma once
#include <stdint.h>
typedef uint32_t in_addr_t;
struct in_addr {
  in_addr_t s_addr;
};
uint16_t lwip_htons(uint16_t number);
#define ntohs(number) lwip_htons(number)
#define htons(number) lwip_htons(number)
uint32_t lwip_htonl(uint32_t number);
#define ntohl(number) lwip_htonl(number)
#define htonl(number) lwip_htonl(number)
#define INADDR_LOOPBACK ((uint32_t)0x7f000001UL)
