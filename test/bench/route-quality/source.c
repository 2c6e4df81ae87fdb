/* Preloaded into an agent or a client to give it a place. Its connections to 10.0.D.1 go to 10.S.D.1, where S is $WIRE_SOURCE. */
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int socket, const struct sockaddr *address, socklen_t size) {
  const char *source = getenv("WIRE_SOURCE");
  if (!source || address->sa_family != AF_INET) return syscall(SYS_connect, socket, address, size);
  struct sockaddr_in placed = *(const struct sockaddr_in *)address;
  unsigned char *octets = (unsigned char *)&placed.sin_addr;
  if (octets[0] == 10 && octets[1] == 0) octets[1] = atoi(source);
  return syscall(SYS_connect, socket, &placed, sizeof placed);
}
