/*
 * lwIP for one thing: datagrams of a node over IPv4, from one loop, without an operating system. All of its memory is
 * static; a frame that does not fit is dropped, as on any network. lwIP includes it by this name.
 */
#ifndef METALRAFT_LWIPOPTS_H
#define METALRAFT_LWIPOPTS_H

#define NO_SYS 1
#define SYS_LIGHTWEIGHT_PROT 0
#define LWIP_NETCONN 0
#define LWIP_SOCKET 0
#define LWIP_STATS 0
/* The one timer is ARP's: network.c calls it. */
#define LWIP_TIMERS 0

#define LWIP_UDP 1
#define LWIP_TCP 0
#define LWIP_RAW 0
#define LWIP_ICMP 0
#define LWIP_DHCP 0
#define LWIP_DNS 0
#define LWIP_IPV6 0
/* Datagrams fit a frame. */
#define IP_REASSEMBLY 0
#define IP_FRAG 0

/* Room for one datagram that waits until its receiver's hardware address is known, and for headers. */
#define MEM_ALIGNMENT 4
#define MEM_SIZE 2048
#define MEMP_NUM_PBUF 4
#define MEMP_NUM_UDP_PCB 1
#define PBUF_POOL_SIZE 0
/* Members, and a gateway. */
#define ARP_TABLE_SIZE 8

#endif
