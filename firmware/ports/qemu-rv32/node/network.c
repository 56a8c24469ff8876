#include "network.h"

#include <lwip/etharp.h>
#include <lwip/init.h>
#include <lwip/ip4_addr.h>
#include <lwip/netif.h>
#include <lwip/pbuf.h>
#include <lwip/udp.h>
#include <netif/ethernet.h>
#include <stdlib.h>
#include <string.h>

#include "devices.h"
#include "peers.h"
#include "virtio_net.h"

/* "255.255.255.255:65535" and its end. */
#define ADDRESS_TEXT 22u
#define MAX_PORT 65535

static struct netif card;
static struct udp_pcb *port_of_node;
static mr_peers peers;
static uint64_t arp_at;

/* The datagram that is being taken: where it is wanted, and what came. */
static uint8_t *wanted;
static uint32_t room;
static uint32_t taken;
static uint32_t source_host;
static uint16_t source_port;

/* lwIP's: sends a frame. */
static err_t send_frame(struct netif *from, struct pbuf *frame) {
  uint8_t *into = virtio_net_room();
  (void)from;
  if (into == NULL || frame->tot_len > VIRTIO_NET_FRAME) return ERR_MEM;
  pbuf_copy_partial(frame, into, frame->tot_len, 0);
  virtio_net_send(frame->tot_len);
  return ERR_OK;
}

/* lwIP's: describes the card. */
static err_t describe(struct netif *described) {
  described->name[0] = 'e';
  described->name[1] = 'n';
  described->mtu = VIRTIO_NET_FRAME - SIZEOF_ETH_HDR;
  described->hwaddr_len = VIRTIO_NET_MAC;
  described->flags = NETIF_FLAG_BROADCAST | NETIF_FLAG_ETHARP | NETIF_FLAG_ETHERNET;
  described->output = etharp_output;
  described->linkoutput = send_frame;
  return ERR_OK;
}

/* lwIP's: a datagram has come, in the course of network_receive. */
static void take(void *context, struct udp_pcb *port, struct pbuf *datagram, const ip_addr_t *host, u16_t from) {
  (void)context;
  (void)port;
  taken = pbuf_copy_partial(datagram, wanted, (u16_t)(room < datagram->tot_len ? room : datagram->tot_len), 0);
  source_host = ip4_addr_get_u32(host);
  source_port = from;
  pbuf_free(datagram);
}

const char *network_open(uint16_t port) {
  ip4_addr_t own, mask, gateway;
  const char *problem = virtio_net_open(card.hwaddr);
  if (problem != NULL) return problem;
  lwip_init();
  IP4_ADDR(&own, 10, 0, 2, 15);
  IP4_ADDR(&mask, 255, 255, 255, 0);
  IP4_ADDR(&gateway, 10, 0, 2, 2);
  netif_add(&card, &own, &mask, &gateway, NULL, describe, ethernet_input);
  netif_set_default(&card);
  netif_set_up(&card);
  netif_set_link_up(&card);
  port_of_node = udp_new();
  if (port_of_node == NULL || udp_bind(port_of_node, IP4_ADDR_ANY, port) != ERR_OK) return "there is no UDP port";
  udp_recv(port_of_node, take, NULL);
  return NULL;
}

/* Keeps the table of hardware addresses fresh. */
static void keep_time(void) {
  const uint64_t now = devices_now();
  if (now - arp_at < ARP_TMR_INTERVAL) return;
  arp_at = now;
  etharp_tmr();
}

uint32_t network_receive(void *context, uint8_t *into, uint32_t capacity) {
  (void)context;
  uint32_t length;
  keep_time();
  wanted = into;
  room = capacity;
  taken = 0;
  for (uint8_t *frame; taken == 0 && (frame = virtio_net_take(&length)) != NULL;) {
    /* lwIP is done with the frame when it returns: what it keeps, it copies. */
    struct pbuf *packet = pbuf_alloc(PBUF_RAW, (u16_t)length, PBUF_REF);
    if (packet != NULL) {
      packet->payload = frame;
      if (card.input(packet, &card) != ERR_OK) pbuf_free(packet);
    }
    virtio_net_give_back();
  }
  return taken;
}

void network_note_sender(void *context, uint32_t member) {
  (void)context;
  mr_peers_guess(&peers, member, source_host, source_port);
}

void network_move(void *context, uint32_t member) {
  (void)context;
  mr_peers_move(&peers, member, source_host, source_port);
}

static void send_there(uint32_t to, uint16_t at_port, const uint8_t *datagram, uint32_t length) {
  const ip_addr_t host = IPADDR4_INIT(to);
  struct pbuf *packet = pbuf_alloc(PBUF_TRANSPORT, (u16_t)length, PBUF_REF);
  if (packet == NULL) return;
  packet->payload = (void *)(uintptr_t)datagram;
  /* A datagram that does not fit the buffers is lost, as on any network. */
  (void)udp_sendto(port_of_node, packet, &host, at_port);
  pbuf_free(packet);
}

void network_send(void *context, uint32_t to, const uint8_t *datagram, uint32_t length) {
  (void)context;
  const mr_peer *peer = mr_peers_find(&peers, to);
  if (peer != NULL) send_there(peer->host, peer->port, datagram, length);
}

void network_reply(void *context, const uint8_t *datagram, uint32_t length) {
  (void)context;
  send_there(source_host, source_port, datagram, length);
}

uint32_t network_last_sender(void *context) {
  (void)context;
  return mr_peers_at(&peers, source_host, source_port);
}

int network_locate(void *context, uint32_t member, const uint8_t *address, uint32_t length) {
  (void)context;
  char text[ADDRESS_TEXT];
  char *end;
  ip4_addr_t host;
  if (length == 0) {
    mr_peers_forget(&peers, member);
    return 1;
  }
  const uint8_t *comma = memchr(address, ',', length);
  if (comma != NULL) length = (uint32_t)(comma - address);
  if (length >= sizeof text) return 0;
  memcpy(text, address, length);
  text[length] = '\0';
  char *colon = strchr(text, ':');
  if (colon == NULL) return 0;
  *colon = '\0';
  const unsigned long port = strtoul(colon + 1, &end, 10);
  if (*end != '\0' || port == 0 || port > MAX_PORT || !ip4addr_aton(text, &host)) return 0;
  if (ip4_addr_isloopback(&host)) host = *netif_ip4_gw(&card);
  return mr_peers_set(&peers, member, ip4_addr_get_u32(&host), (uint16_t)port);
}

void network_woke(void) {
  virtio_net_woke();
}
