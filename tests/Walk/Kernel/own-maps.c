// Gives each host of the walk its own device-mapper names, which are otherwise the same for the whole kernel.
// It is preloaded into the host's processes. The kernel sees "HOST+" before each name and UUID, and a list has only the host's maps.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <linux/dm-ioctl.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

static void add_prefix(char *text, size_t room, const char *prefix)
{
    size_t length = strlen(prefix);
    if (*text) {
        memmove(text + length, text, room - length - 1);
        memcpy(text, prefix, length);
    }
}

static int remove_prefix(char *text, const char *prefix)
{
    size_t length = strlen(prefix);
    if (strncmp(text, prefix, length) != 0)
        return 0;
    memmove(text, text + length, strlen(text + length) + 1);
    return 1;
}

// The event number, the flags and the UUID follow the name at the next multiple of 8.
static __u32 *after_name(struct dm_name_list *entry)
{
    return (__u32 *)((char *)entry + ((offsetof(struct dm_name_list, name) + strlen(entry->name) + 8) & ~7ul));
}

static void keep_own(struct dm_ioctl *reply, const char *prefix)
{
    char *from = (char *)reply + reply->data_start, *to = from, *end = (char *)reply + reply->data_size;
    struct dm_name_list *last = NULL;
    for (int more = from < end && ((struct dm_name_list *)from)->dev != 0; more;) {
        struct dm_name_list *entry = (struct dm_name_list *)from;
        more = entry->next != 0;
        size_t size = more ? entry->next : (size_t)(end - from);
        __u32 *rest = after_name(entry);
        if (remove_prefix(entry->name, prefix)) {
            if (rest[1] & DM_NAME_LIST_FLAG_HAS_UUID)
                remove_prefix((char *)(rest + 2), prefix);
            memmove(after_name(entry), rest, from + size - (char *)rest);
            last = memmove(to, from, size);
            to += size;
        }
        from += size;
    }
    if (last)
        last->next = 0;
    else
        ((struct dm_name_list *)to)->dev = 0;
}

int ioctl(int descriptor, unsigned long request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    struct dm_ioctl *message = va_arg(arguments, struct dm_ioctl *);
    va_end(arguments);
    if (_IOC_TYPE(request) != DM_IOCTL)
        return syscall(SYS_ioctl, descriptor, request, message);

    struct utsname host;
    char prefix[sizeof host.nodename + 1];
    uname(&host);
    strcpy(stpcpy(prefix, host.nodename), "+");
    add_prefix(message->name, sizeof message->name, prefix);
    add_prefix(message->uuid, sizeof message->uuid, prefix);
    int result = syscall(SYS_ioctl, descriptor, request, message);
    remove_prefix(message->name, prefix);
    remove_prefix(message->uuid, prefix);
    if (result == 0 && _IOC_NR(request) == DM_LIST_DEVICES_CMD && !(message->flags & DM_BUFFER_FULL_FLAG))
        keep_own(message, prefix);
    return result;
}

// .NET asks the C library itself for its functions, which would skip a preloaded one.
void *dlsym(void *library, const char *name)
{
    static void *(*next)(void *, const char *);
    if (strcmp(name, "ioctl") == 0)
        return ioctl;
    if (!next)
        next = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return next(library, name);
}
