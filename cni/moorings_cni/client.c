/* The executable that the runtime calls, where the server runs in a container: the host may have neither Perl nor Python.
 * It does the same as client.py, which describes the protocol. The Containerfile links it statically.
 * `install` writes the paths, in double quotes, over the two placeholders. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

extern char **environ;
char quoted_socket[1024] = "@SOCKET@";
char quoted_spool[1024] = "@SPOOL@";
static const char UNAVAILABLE[] =
    "{\"cniVersion\":\"1.0.0\",\"code\":11,\"msg\":\"the network server of this node is not running: try again\"}\n";

struct buffer {
    char *data;
    size_t size;
};

static void append(struct buffer *buffer, const char *data, size_t size) {
    buffer->data = realloc(buffer->data, buffer->size + size);
    if (!buffer->data) exit(1);
    memcpy(buffer->data + buffer->size, data, size);
    buffer->size += size;
}

static int read_all(int fd, struct buffer *buffer) {
    char part[65536];
    ssize_t size;
    while ((size = read(fd, part, sizeof part)) > 0) append(buffer, part, size);
    return size == 0;
}

static int write_all(int fd, const char *data, size_t size) {
    while (size) {
        ssize_t written = write(fd, data, size);
        if (written < 0) return 0;
        data += written;
        size -= written;
    }
    return 1;
}

static const char *unquoted(char *text) {
    text[strlen(text) - 1] = 0;
    return text + 1;
}

static const char *variable(const char *name) {
    const char *value = getenv(name);
    return value ? value : "";
}

static int call_server(const struct buffer *request, struct buffer *answer) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct timeval limit = {.tv_sec = 110};
    const char *path = unquoted(quoted_socket);
    int server = socket(AF_UNIX, SOCK_STREAM, 0);
    if (server < 0 || strlen(path) >= sizeof address.sun_path) return 0;
    strcpy(address.sun_path, path);
    setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    return !connect(server, (struct sockaddr *)&address, sizeof address) && write_all(server, request->data, request->size) &&
           !shutdown(server, SHUT_WR) && read_all(server, answer) && answer->size;
}

static int spool(const struct buffer *request) {
    char hidden[256];
    const char *name = hidden + 1;
    if (snprintf(hidden, sizeof hidden, ".%s.%s", variable("CNI_CONTAINERID"), variable("CNI_IFNAME")) >= (int)sizeof hidden) return 0;
    for (char *slash; (slash = strchr(hidden, '/'));) *slash = '_';
    int directory = open(unquoted(quoted_spool), O_RDONLY | O_DIRECTORY);
    int file = openat(directory, hidden, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    return file >= 0 && write_all(file, request->data, request->size) && !fsync(file) && !renameat(directory, hidden, directory, name) &&
           !fsync(directory);
}

int main(void) {
    struct buffer request = {0}, answer = {0};
    signal(SIGPIPE, SIG_IGN);
    for (char **entry = environ; *entry; entry++)
        if (!strncmp(*entry, "CNI_", 4)) append(&request, *entry, strlen(*entry) + 1);
    append(&request, "\0", request.size ? 1 : 2);
    read_all(0, &request);
    if (call_server(&request, &answer)) {
        write_all(1, answer.data + 1, answer.size - 1);
        return answer.data[0] - '0';
    }
    if (!strcmp(variable("CNI_COMMAND"), "DEL") && spool(&request)) return 0;
    write_all(1, UNAVAILABLE, sizeof UNAVAILABLE - 1);
    return 1;
}
