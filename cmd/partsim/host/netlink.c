/*
 * netlink: the interfaces, the address and the routes of a host.
 *
 * partsim forwards by IP address, so hosts need no ARP, which a cut would
 * break.  They reach each other through a gateway that does not exist: this
 * takes one entry for each host in the machine's table of 1024 neighbours,
 * instead of one for each pair.  There is no default route, so connections to
 * the outside, those for DNS included, fail at once.
 */

#include <sys/ioctl.h>

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/ethtool.h>
#include <linux/if.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

/* The indexes of a host's interfaces. */
#define LOOPBACK	1
#define ETH0		2
#define GATEWAY		(HOST_SUBNET + 254)
#define CREATE		(NLM_F_CREATE | NLM_F_EXCL)
#define FEATURES_MAX	1024U

static _Alignas(struct nlmsghdr) char message[1024];

static struct nlmsghdr *
begin_request(uint16_t type, uint16_t flags, const void *head, size_t len)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(message);

	request->nlmsg_type = type;
	request->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags;
	memcpy(mnl_nlmsg_put_extra_header(request, len), head, len);
	return request;
}

static int
send_request(const struct nlmsghdr *request)
{
	struct mnl_socket *netlink = mnl_socket_open(NETLINK_ROUTE);
	ssize_t len;
	int rc = -1, saved;

	if (netlink == NULL)
		return -1;
	if (mnl_socket_sendto(netlink, request, request->nlmsg_len) != -1 &&
	    (len = mnl_socket_recvfrom(netlink, message,
	    sizeof(message))) != -1)
		rc = mnl_cb_run(message, (size_t)len, 0, 0, NULL, NULL);
	saved = errno;
	mnl_socket_close(netlink);
	errno = saved;
	return rc == -1 ? -1 : 0;
}

int
netlink_create_veth(unsigned int index, int host_net)
{
	const unsigned char mac[] = HOST_MAC(index);
	struct ifinfomsg port = { .ifi_index = HOST_PORT(index),
	    .ifi_flags = IFF_UP, .ifi_change = IFF_UP };
	struct ifinfomsg eth0 = { .ifi_index = ETH0, .ifi_flags = IFF_NOARP,
	    .ifi_change = IFF_NOARP };
	struct nlmsghdr *request = begin_request(RTM_NEWLINK, CREATE, &port,
	    sizeof(port));
	struct nlattr *info, *data, *peer;

	/*
	 * Otherwise the kernel would create a queue for each processor, only to
	 * remove it.
	 */
	mnl_attr_put_u32(request, IFLA_NUM_TX_QUEUES, 1);
	mnl_attr_put_u32(request, IFLA_NUM_RX_QUEUES, 1);
	info = mnl_attr_nest_start(request, IFLA_LINKINFO);
	mnl_attr_put_strz(request, IFLA_INFO_KIND, "veth");
	data = mnl_attr_nest_start(request, IFLA_INFO_DATA);
	peer = mnl_attr_nest_start(request, VETH_INFO_PEER);
	memcpy(mnl_nlmsg_put_extra_header(request, sizeof(eth0)), &eth0,
	    sizeof(eth0));
	mnl_attr_put_strz(request, IFLA_IFNAME, "eth0");
	mnl_attr_put(request, IFLA_ADDRESS, sizeof(mac), mac);
	mnl_attr_put_u32(request, IFLA_NET_NS_FD, host_net);
	mnl_attr_put_u32(request, IFLA_NUM_TX_QUEUES, 1);
	mnl_attr_put_u32(request, IFLA_NUM_RX_QUEUES, 1);
	mnl_attr_nest_end(request, peer);
	mnl_attr_nest_end(request, data);
	mnl_attr_nest_end(request, info);
	return send_request(request);
}

static int
bring_interface_up(int interface)
{
	struct ifinfomsg head = { .ifi_index = interface, .ifi_flags = IFF_UP,
	    .ifi_change = IFF_UP };
	struct nlmsghdr *request = begin_request(RTM_NEWLINK, 0, &head,
	    sizeof(head));

	if (interface == ETH0)
		mnl_attr_put_u32(request, IFLA_GSO_MAX_SIZE, HOST_PACKET_MAX);
	return send_request(request);
}

static int
edit_ip_address(uint16_t type, uint16_t flags, uint32_t addr)
{
	struct ifaddrmsg head = { .ifa_family = AF_INET, .ifa_prefixlen = 24,
	    .ifa_index = ETH0 };
	struct nlmsghdr *request = begin_request(type, flags, &head,
	    sizeof(head));

	mnl_attr_put_u32(request, IFA_LOCAL, htonl(addr));
	mnl_attr_put_u32(request, IFA_BROADCAST, htonl(HOST_BROADCAST));
	return send_request(request);
}

static int
add_route(uint32_t to, unsigned char bits, uint32_t via)
{
	struct rtmsg head = { .rtm_family = AF_INET, .rtm_dst_len = bits,
	    .rtm_table = RT_TABLE_MAIN, .rtm_protocol = RTPROT_BOOT,
	    .rtm_scope = via != 0 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
	    .rtm_type = RTN_UNICAST };
	struct nlmsghdr *request = begin_request(RTM_NEWROUTE, CREATE, &head,
	    sizeof(head));

	mnl_attr_put_u32(request, RTA_DST, htonl(to));
	mnl_attr_put_u32(request, RTA_OIF, ETH0);
	if (via != 0)
		mnl_attr_put_u32(request, RTA_GATEWAY, htonl(via));
	return send_request(request);
}

static int
call_ethtool(int sock, void *command)
{
	struct ifreq r = { .ifr_name = "eth0", .ifr_data = command };

	return ioctl(sock, SIOCETHTOOL, &r) == -1 ? -1 : 0;
}

/* Turn off an offload of eth0; name is as in ethtool(8). */
static int
disable_offload(const char *name)
{
	struct ethtool_gstrings *all = calloc(FEATURES_MAX, ETH_GSTRING_LEN);
	struct ethtool_sfeatures *set = calloc(FEATURES_MAX, 1);
	int sock = socket(AF_INET, SOCK_DGRAM, 0), rc = -1;

	if (all == NULL || set == NULL || sock == -1)
		goto out;
	all->cmd = ETHTOOL_GSTRINGS;
	all->string_set = ETH_SS_FEATURES;
	if (call_ethtool(sock, all) == -1)
		goto out;
	set->cmd = ETHTOOL_SFEATURES;
	set->size = (all->len + 31) / 32;
	for (size_t i = 0; i < all->len; i++)
		if (strcmp((char *)all->data + i * ETH_GSTRING_LEN, name) == 0)
			set->features[i / 32].valid = 1U << i % 32;
	rc = call_ethtool(sock, set);
out:
	if (sock != -1)
		close(sock);
	free(all);
	free(set);
	return rc;
}

int
netlink_configure(unsigned int index)
{
	/*
	 * QUIC sends datagrams in bundles, but a fault must see each of them.
	 */
	if (disable_offload("tx-udp-segmentation") == -1 ||
	    bring_interface_up(LOOPBACK) == -1 ||
	    bring_interface_up(ETH0) == -1)
		return -1;
	return netlink_add_address(index);
}

/* The kernel removes the routes along with the address. */
int
netlink_remove_address(unsigned int index)
{
	return edit_ip_address(RTM_DELADDR, 0, HOST_ADDR(index));
}

int
netlink_add_address(unsigned int index)
{
	if (edit_ip_address(RTM_NEWADDR, CREATE, HOST_ADDR(index)) == -1 ||
	    add_route(HOST_SUBNET, 25, GATEWAY) == -1 ||
	    add_route(INADDR_UNSPEC_GROUP, 4, 0) == -1)
		return -1;
	return add_route(INADDR_BROADCAST, 32, 0);
}
