/* RTP load for voice.py, which compiles it: voice SERVER_PID SECONDS FD:PORT...
 *
 * Each FD is a leg's UDP socket, and PORT is the server's port for it. The first half are callers, and the second half
 * their agents in the same order. Every leg sends 20 ms of G.711 every 20 ms, evenly staggered. A payload holds its leg,
 * its round and the time of sending. The kernel stamps arrivals, so a socket need only be read once a round.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#define SECOND_NS 1000000000LL
enum { ROUNDS_PER_S = 50, CONNECT_S = 20, HEADER = 12, SAMPLES = 160, BATCH = 4 };

struct payload {
    int64_t sent_ns;
    int32_t leg, round;
    uint8_t sound[SAMPLES - 16];
};

struct leg {
    int fd, last_round, received;
};

static struct leg *legs;
static int leg_count, connected;
/* The measured rounds, known once every leg hears its partner. */
static int first_round = INT32_MAX, end_round = INT32_MAX;
static int64_t *delays_ns;
static size_t received;

static int64_t ns(struct timespec time) { return time.tv_sec * SECOND_NS + time.tv_nsec; }

static int64_t now_ns(clockid_t clock) {
    struct timespec time;
    if (clock_gettime(clock, &time)) err(1, "cannot read a clock; the server may have exited");
    return ns(time);
}

static struct payload payload(int leg, int round, int64_t sent_ns) {
    struct payload made = {.sent_ns = sent_ns, .leg = leg, .round = round};
    for (size_t at = 0; at < sizeof made.sound; at++) made.sound[at] = at * 7 + leg + round;
    return made;
}

static void send_packet(int leg, int round) {
    uint32_t header[] = {htonl(0x80000000 | (round & 0xffff)), htonl(round * SAMPLES), htonl(leg + 1)};
    struct payload body = payload(leg, round, now_ns(CLOCK_REALTIME));
    uint8_t packet[HEADER + SAMPLES];
    memcpy(packet, header, HEADER);
    memcpy(packet + HEADER, &body, SAMPLES);
    if (send(legs[leg].fd, packet, sizeof packet, 0) < 0) err(1, "leg %d cannot send", leg);
}

/* Only the partner's audio counts, unchanged and in order. Prompts and music do not. */
static void count(int leg, const uint8_t *audio, int64_t arrived_ns) {
    struct payload got;
    memcpy(&got, audio, SAMPLES);
    struct payload wanted = payload((leg + leg_count / 2) % leg_count, got.round, got.sent_ns);
    if (memcmp(&got, &wanted, SAMPLES) || got.round <= legs[leg].last_round) return;
    connected += legs[leg].last_round < 0;
    legs[leg].last_round = got.round;
    if (got.round < first_round || got.round >= end_round) return;
    legs[leg].received++;
    delays_ns[received++] = arrived_ns - got.sent_ns;
}

static void receive_packets(int leg) {
    uint8_t packets[BATCH][512];
    _Alignas(struct cmsghdr) char stamps[BATCH][CMSG_SPACE(sizeof(struct timespec))];
    struct iovec buffers[BATCH];
    struct mmsghdr messages[BATCH];
    for (int taken = BATCH; taken == BATCH;) {
        for (int at = 0; at < BATCH; at++) {
            buffers[at] = (struct iovec){packets[at], sizeof packets[at]};
            messages[at].msg_hdr = (struct msghdr){
                .msg_iov = &buffers[at], .msg_iovlen = 1, .msg_control = stamps[at], .msg_controllen = sizeof stamps[at]};
        }
        taken = recvmmsg(legs[leg].fd, messages, BATCH, MSG_DONTWAIT, NULL);
        for (int at = 0; at < taken; at++) {
            struct cmsghdr *stamp = CMSG_FIRSTHDR(&messages[at].msg_hdr);
            if (!stamp || messages[at].msg_len != HEADER + SAMPLES) continue;
            count(leg, packets[at] + HEADER, ns(*(struct timespec *)CMSG_DATA(stamp)));
        }
    }
}

/* A connected socket takes packets from the server's port alone. */
static struct leg open_leg(const char *argument) {
    int fd, port, on = 1;
    if (sscanf(argument, "%d:%d", &fd, &port) != 2) errx(2, "expected FD:PORT, got %s", argument);
    struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    if (connect(fd, (struct sockaddr *)&server, sizeof server) || setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on))
        err(1, "cannot use %s", argument);
    return (struct leg){.fd = fd, .last_round = -1};
}

static int compare(const void *a, const void *b) {
    int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;
    return (left > right) - (left < right);
}

int main(int argc, char **argv) {
    clockid_t server_cpu;
    if (argc < 5 || clock_getcpuclockid(atoi(argv[1]), &server_cpu)) errx(2, "usage: voice SERVER_PID SECONDS FD:PORT...");
    int rounds = atoi(argv[2]) * ROUNDS_PER_S;
    leg_count = argc - 3;
    size_t sent = (size_t)rounds * leg_count;
    legs = calloc(leg_count, sizeof *legs);
    delays_ns = calloc(sent, sizeof *delays_ns);
    if (!legs || !delays_ns) err(1, "cannot allocate");
    for (int leg = 0; leg < leg_count; leg++) legs[leg] = open_leg(argv[leg + 3]);

    int64_t began_ns = now_ns(CLOCK_MONOTONIC), cpu_ns = 0, wall_ns = 0, late_ns_max = 0;
    /* A second of the same load comes before and after the measured rounds. A packet that takes longer is lost. */
    for (int round = 0; round - ROUNDS_PER_S < end_round; round++) {
        if (first_round == INT32_MAX && connected == leg_count) {
            first_round = round + ROUNDS_PER_S;
            end_round = first_round + rounds;
        }
        if (first_round == INT32_MAX && round > CONNECT_S * ROUNDS_PER_S)
            errx(1, "no audio: only %d of %d legs hear their partner", connected, leg_count);
        if (round == first_round || round == end_round) {
            cpu_ns = now_ns(server_cpu) - cpu_ns;
            wall_ns = now_ns(CLOCK_MONOTONIC) - wall_ns;
        }
        for (int leg = 0; leg < leg_count; leg++) {
            int64_t due_ns = began_ns + ((int64_t)round * leg_count + leg) * (SECOND_NS / ROUNDS_PER_S) / leg_count;
            int64_t late_ns = now_ns(CLOCK_MONOTONIC) - due_ns;
            struct timespec due = {due_ns / SECOND_NS, due_ns % SECOND_NS};
            if (late_ns < 0) clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
            if (round >= first_round && round < end_round && late_ns > late_ns_max) late_ns_max = late_ns;
            send_packet(leg, round);
            receive_packets(leg);
        }
    }
    for (int leg = 0; leg < leg_count; leg++)
        if (!legs[leg].received) errx(1, "no audio: leg %d heard nothing during the measurement", leg);
    qsort(delays_ns, received, sizeof *delays_ns, compare);
    printf("{\"sent\": %zu, \"lost\": %zu, \"cores\": %f, \"delay_ms_p50\": %f, \"delay_ms_p99\": %f, \"late_ms_max\": %f}\n", sent,
           sent - received, (double)cpu_ns / wall_ns, delays_ns[received / 2] / 1e6, delays_ns[received * 99 / 100] / 1e6,
           late_ns_max / 1e6);
}
