/* libnats: the functions of the client library, for this folder only. */
#ifndef LIB_QUEUE_NATS_WIRE_LIBNATS_H
#define LIB_QUEUE_NATS_WIRE_LIBNATS_H

#include <nats/nats.h>

#define FUNCTIONS(F)					\
	F(nats_GetVersionNumber)			\
	F(natsOptions_Create)				\
	F(natsOptions_Destroy)				\
	F(natsOptions_SetServers)			\
	F(natsOptions_SetUserInfo)			\
	F(natsOptions_SetToken)				\
	F(natsOptions_SetUserCredentialsFromFiles)	\
	F(natsOptions_SetNKeyFromSeed)			\
	F(natsOptions_SetSecure)			\
	F(natsOptions_LoadCATrustedCertificates)	\
	F(natsOptions_LoadCertificatesChain)		\
	F(natsOptions_SetExpectedHostname)		\
	F(natsOptions_SetNoRandomize)			\
	F(natsOptions_SetTimeout)			\
	F(natsOptions_SetName)				\
	F(natsOptions_SetPingInterval)			\
	F(natsOptions_SetMaxReconnect)			\
	F(natsOptions_SetReconnectWait)			\
	F(natsOptions_SetReconnectJitter)		\
	F(natsOptions_SetReconnectBufSize)		\
	F(natsOptions_SetReconnectedCB)			\
	F(natsOptions_SetErrorHandler)			\
	F(natsConnection_Connect)			\
	F(natsConnection_Close)				\
	F(natsConnection_Destroy)			\
	F(natsConnection_FlushTimeout)			\
	F(natsConnection_IsReconnecting)		\
	F(natsConnection_GetMaxPayload)			\
	F(natsConnection_GetLastError)			\
	F(natsConnection_PublishMsg)			\
	F(natsConnection_Subscribe)			\
	F(natsConnection_SubscribeSync)			\
	F(natsConnection_PublishRequestString)		\
	F(natsConnection_GetConnectedServerId)		\
	F(natsConnection_GetDiscoveredServers)		\
	F(natsSubscription_NextMsg)			\
	F(natsSubscription_Destroy)			\
	F(natsSubscription_Drain)			\
	F(natsSubscription_WaitForDrainCompletion)	\
	F(natsSubscription_SetPendingLimits)		\
	F(natsMsg_Create)				\
	F(natsMsg_Destroy)				\
	F(natsMsg_GetSubject)				\
	F(natsMsg_GetReply)				\
	F(natsMsg_GetData)				\
	F(natsMsg_GetDataLength)			\
	F(natsMsgHeader_Add)				\
	F(natsMsgHeader_Get)				\
	F(natsMsgHeader_Keys)				\
	F(nats_GetLastError)

/* nats.natsMsg_Destroy(m) is libnats' function of that name. */
#define MEMBER(name)	__typeof__(name) *name;	/* NOLINT */
extern struct libnats {
	FUNCTIONS(MEMBER)
	void *handle;
} nats;

/*
 * The library switches to TLS for good when a server demands it, and has no
 * function that tells.  This is set when it begins a handshake in this thread.
 */
extern _Thread_local bool libnats_began_tls;

int	libnats_load(void);		/* ENOTSUP */
int	libnats_errno(natsStatus s);

/* --- dial.c ---------------------------------------------------------- */

#define LIBNATS_SERVERS_MAX	64

/* What %XX in a URL's login means.  The first connection finds that out. */
enum libnats_login { LOGIN_UNKNOWN, LOGIN_LITERAL, LOGIN_ESCAPED };

struct libnats_target {
	const char *servers;		/* as for line_open() */
	const char *preferred;		/* Try this one first; or NULL. */
	enum libnats_login login;	/* A successful dial sets it. */
	bool needs_tls;			/* even without tls:// */
	const char *tls_name;		/* of its certificate; NULL: the host */
	natsConnectionHandler reconnected;
	natsErrHandler failed;
	void *arg;			/* of these two */
};

/* The errors are those of line_open(). */
int	libnats_dial(natsConnection **nc, struct libnats_target *target);
/* The same for a further connection, in a thread that gets no signals. */
int	libnats_redial(natsConnection **nc, struct libnats_target *target);

/* --- connection.c, for the scout ------------------------------------- */

struct line;

natsConnection *line_connection(struct line *l);
struct sockets *line_sockets(struct line *l);
/* Make a connection that could replace that one.  It is the caller's. */
int	line_dial(struct line *l, struct libnats_target target,
	    natsConnection **nc);
/* Close the line's connection, and go on with nc, which is taken. */
void	line_replace(struct line *l, natsConnection *nc);

#endif /* LIB_QUEUE_NATS_WIRE_LIBNATS_H */
