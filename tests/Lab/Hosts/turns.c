/* Loads devices in turns of a few requests, with direct asynchronous I/O as QEMU does, and prints the requests a second of each.
 * An emulated host is a third faster or slower from one second to the next; turns this short meet all devices alike.
 *   turns read|write BLOCK_BYTES AT_ONCE SECONDS (DEVICE OFFSET_BYTES)...
 * The last line is the number of bytes in all requests. */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { AREA_BYTES = 64 << 20, DEVICES_MAX = 8 };

static aio_context_t context;

static double now(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void turn(struct iocb like, int at_once, int requests)
{
    for (int sent = 0, done = 0; done < requests; done++) {
        for (; sent < requests && sent - done < at_once; sent++) {
            struct iocb request = like, *list = &request;
            request.aio_offset += rand() % (AREA_BYTES / like.aio_nbytes) * like.aio_nbytes;
            if (syscall(SYS_io_submit, context, 1, &list) != 1)
                err(1, "io_submit");
        }
        struct io_event event;
        if (syscall(SYS_io_getevents, context, 1, 1, &event, NULL) != 1 || event.res != (long)like.aio_nbytes)
            errx(1, "a request failed");
    }
}

int main(int count, char **words)
{
    int devices = (count - 5) / 2;
    if (devices < 1 || devices > DEVICES_MAX)
        errx(2, "turns read|write BLOCK_BYTES AT_ONCE SECONDS (DEVICE OFFSET_BYTES)...");
    long block_bytes = atol(words[2]), turns = 0;
    int at_once = atoi(words[3]), requests = 4 * (at_once + 2);
    void *memory = memset(aligned_alloc(4096, block_bytes), 7, block_bytes);
    struct iocb like[DEVICES_MAX];
    double spent[DEVICES_MAX] = { 0 };
    if (syscall(SYS_io_setup, at_once, &context) != 0)
        err(1, "io_setup");
    for (int i = 0; i < devices; i++) {
        int descriptor = open(words[5 + 2 * i], O_RDWR | O_DIRECT);
        if (descriptor < 0)
            err(1, "%s", words[5 + 2 * i]);
        like[i] = (struct iocb){
            .aio_lio_opcode = strcmp(words[1], "write") == 0 ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD, .aio_fildes = descriptor,
            .aio_buf = (long)memory, .aio_nbytes = block_bytes, .aio_offset = atol(words[6 + 2 * i]),
        };
    }
    for (double end = now() + atof(words[4]); now() < end; turns++) {
        for (int i = 0; i < devices; i++) {
            double began = now();
            turn(like[i], at_once, requests);
            spent[i] += now() - began;
        }
    }
    for (int i = 0; i < devices; i++)
        printf("%.1f\n", turns * requests / spent[i]);
    printf("%ld\n", turns * requests * devices * block_bytes);
    return 0;
}
