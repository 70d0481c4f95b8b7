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

/* This table has a pointer to each function, as in nats.natsMsg_Destroy(). */
#define MEMBER(name)	__typeof__(name) *name;	/* NOLINT */
extern struct libnats {
	FUNCTIONS(MEMBER)
	void *handle;
} nats;

/*
 * libnats switches to TLS when a server demands it, but has no function that
 * reports this.  The flag is set when it begins a handshake in this thread.
 */
extern _Thread_local bool libnats_began_tls;

/* Load the library once.  ENOTSUP means that it is missing or unsuitable. */
int	libnats_load(void);
int	libnats_status_to_errno(natsStatus status);

/* --- dial.c ---------------------------------------------------------- */

#define LIBNATS_SERVERS_MAX	64

/*
 * A %XX in a URL's login is either literal or an escape.  The first connection
 * finds out which.
 */
enum libnats_login { LOGIN_UNKNOWN, LOGIN_LITERAL, LOGIN_ESCAPED };

struct libnats_target {
	const char *servers;		/* See connection_open(). */
	const char *preferred;		/* Try this server first; or NULL. */
	enum libnats_login login;	/* A successful dial sets it. */
	bool needs_tls;			/* Require TLS even without tls://. */
	/* The name that the certificate must have; NULL means the host. */
	const char *tls_name;
	natsConnectionHandler on_reconnect;
	natsErrHandler on_error;
	void *arg;			/* Both handlers get this argument. */
};

/* Make the first connection.  The errors are those of connection_open(). */
int	libnats_dial(natsConnection **handle, struct libnats_target *target);
/* Make a further connection, from a thread whose signals are blocked. */
int	libnats_configure_and_connect(natsConnection **handle,
	    struct libnats_target *target);

/* --- connection.c, for failover.c ----------------------------------------- */

struct connection;

natsConnection *connection_get_handle(struct connection *conn);
struct sockets *connection_get_sockets(struct connection *conn);
/* Open a second handle with the same login.  It becomes the caller's. */
int	connection_dial_spare(struct connection *conn,
	    struct libnats_target target, natsConnection **handle);
/* Close the present handle of libnats, and take over the given one. */
void	connection_replace_handle(struct connection *conn,
	    natsConnection *handle);

#endif /* LIB_QUEUE_NATS_WIRE_LIBNATS_H */
