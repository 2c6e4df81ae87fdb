/*
 * Delays the IP packets of a TUN device. Usage: wire DEVICE TABLE
 *
 * The address 10.S.D.1 means "from the source S to the destination D". A packet returns to the kernel with its two
 * addresses swapped, which leaves its checksums valid. A server on 127.0.0.1 therefore sees 10.S.D.1 as its peer, and
 * its answers take the same way back.
 *
 * TABLE is a file with a `struct path` for each S and D, which may change at any time. For each byte on the standard
 * input, the program prints its counters. It ends when that input closes.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { PATHS = 256 * 256, MTU = 16384, MOST_WAITING = 20000, LATE_US = 2000, SOURCE_AT = 12, DESTINATION_AT = 16 };

/* One way, in microseconds. A delay of 0 means that the path does not exist. */
struct path { uint32_t delay, jitter; };
struct packet { struct packet *next; int64_t due; size_t size; uint8_t bytes[]; };

static const volatile struct path *paths;
static struct packet *waiting;
static long waiting_count, delivered, late, strays;
/* Jitter must not reorder packets, because TCP would take that for a loss. */
static int64_t last_due[PATHS];

static int64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000000LL + time.tv_nsec / 1000;
}

static void hold(const uint8_t *bytes, size_t size) {
  if (size < 20 || bytes[0] >> 4 != 4 || waiting_count == MOST_WAITING) return;
  int index = bytes[DESTINATION_AT + 1] * 256 + bytes[DESTINATION_AT + 2];
  if (paths[index].delay == 0) {
    strays++;
    return;
  }
  struct packet *packet = malloc(sizeof *packet + size);
  if (!packet) return;
  packet->size = size;
  packet->due = now() + paths[index].delay + random() % (paths[index].jitter + 1);
  if (packet->due < last_due[index]) packet->due = last_due[index];
  last_due[index] = packet->due;
  memcpy(packet->bytes, bytes, size);
  memcpy(packet->bytes + SOURCE_AT, bytes + DESTINATION_AT, 4);
  memcpy(packet->bytes + DESTINATION_AT, bytes + SOURCE_AT, 4);
  struct packet **slot = &waiting;
  while (*slot && (*slot)->due <= packet->due) slot = &(*slot)->next;
  packet->next = *slot;
  *slot = packet;
  waiting_count++;
}

static void deliver(int device) {
  while (waiting && waiting->due <= now()) {
    struct packet *packet = waiting;
    waiting = packet->next;
    waiting_count--;
    if (now() - packet->due > LATE_US) late++;
    if (write(device, packet->bytes, packet->size) > 0) delivered++;
    free(packet);
  }
}

int main(int count, char **arguments) {
  if (count != 3) return fputs("usage: wire DEVICE TABLE\n", stderr), 2;
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, arguments[1], IFNAMSIZ - 1);
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) return perror("/dev/net/tun"), 1;
  paths = mmap(NULL, PATHS * sizeof *paths, PROT_READ, MAP_SHARED, open(arguments[2], O_RDONLY), 0);
  if (paths == MAP_FAILED) return perror(arguments[2]), 1;
  /* Keeps the delays exact on a busy machine. Only root may do that, and the counter `late` shows the result. */
  sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});

  struct pollfd inputs[] = {{device, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
  for (uint8_t bytes[MTU];;) {
    int64_t wait = waiting ? waiting->due - now() : 1000000;
    if (wait < 0) wait = 0;
    ppoll(inputs, 2, &(struct timespec){wait / 1000000, wait % 1000000 * 1000}, NULL);
    for (ssize_t size; (size = read(device, bytes, sizeof bytes)) > 0;) hold(bytes, size);
    deliver(device);
    if (!inputs[1].revents) continue;
    if (read(STDIN_FILENO, bytes, 1) <= 0) return 0;
    dprintf(STDOUT_FILENO, "{\"delivered\":%ld,\"late\":%ld,\"strays\":%ld}\n", delivered, late, strays);
  }
}
