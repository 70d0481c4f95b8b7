/* proxy: the traffic of a net without hosts; wire/ carries its streams. */
#ifndef CMD_PARTSIM_VERB_PROXY_PROXY_H
#define CMD_PARTSIM_VERB_PROXY_PROXY_H

struct net;

/*
 * Set up an empty net as a proxy.  Return 0, or -1 with errno; in both cases
 * the state is freed with the net.
 */
int	proxy_attach(struct net *net);

#endif /* CMD_PARTSIM_VERB_PROXY_PROXY_H */
