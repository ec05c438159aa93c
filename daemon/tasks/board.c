#include "daemon/tasks/board.h"

#include "base/log.h"
#include "base/memory.h"
#include "base/version.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static void long_text_wire(struct hf_wire *w, const char **text)
{
    hf_wire_borrowed(w, text);
}

static void nothing_wire(struct hf_wire *w, const void *value)
{
    (void)w;
    (void)value;
}

/* Only the long texts of the settings are pointers. */
static void config_wire(struct hf_wire *w, struct hf_config *config)
{
    hf_wire_plain(w, config, sizeof *config);
#define FIELD_WIRE(kind, name, key, fallback, low, high, text) \
    _Generic(&config->name, const char **: long_text_wire, default: nothing_wire)(w, &config->name);
    HF_CONFIG_TABLE(FIELD_WIRE)
#undef FIELD_WIRE
}

static struct hf_board *board_map(int fd)
{
    void *map = mmap(NULL, sizeof(struct hf_board), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    return map != MAP_FAILED ? map : NULL;
}

struct hf_board *hf_board_create(const struct hf_config *config, const char *const *files,
                                 uint64_t memory_limit, int *out_fd)
{
    hf_auto_wire struct hf_wire w = hf_wire_writer();
    hf_auto_free struct hf_config *copy = hf_memdup(config, sizeof *config);
    struct hf_board *board = NULL;

    if (copy == NULL)
        return NULL;
    config_wire(&w, copy);
    for (const char *file; (file = *files++) != NULL;)
        hf_wire_borrowed(&w, &file);
    const int fd = memfd_create("holdfastd-tasks", MFD_CLOEXEC);
    if (fd < 0)
        return NULL;
    if (hf_wire_is_good(&w) &&
        pwrite(fd, w.message.data, w.message.size, sizeof *board) == (ssize_t)w.message.size)
        board = board_map(fd);
    if (board == NULL) {
        close(fd);
        return NULL;
    }
    snprintf(board->commit, sizeof board->commit, "%s", hf_version_commit());
    board->board_size = sizeof *board;
    board->settings_size = w.message.size;
    board->daemon = getpid();
    board->memory_limit = memory_limit;
    board->log_has_priorities = hf_log_priority(HF_LOG_ERROR)[0] != '\0';
    hf_background_share(&board->cpu);
    *out_fd = fd;
    return board;
}

struct hf_board *hf_board_open(int fd, struct hf_config *config, struct hf_wire *rest)
{
    hf_auto_buf struct hf_buf settings = HF_BUF(HF_WIRE_MAX);
    struct hf_board *board = lseek(fd, 0, SEEK_END) > (off_t)sizeof *board ? board_map(fd) : NULL;

    if (board == NULL || board->board_size != sizeof *board ||
        strncmp(board->commit, hf_version_commit(), sizeof board->commit - 1) != 0 ||
        !hf_buf_reserve(&settings, board->settings_size) ||
        pread(fd, settings.data, board->settings_size, sizeof *board) !=
            (ssize_t)board->settings_size)
        return NULL;
    settings.size = board->settings_size;
    *rest = hf_wire_reader(&settings);
    config_wire(rest, config);
    hf_background_share(&board->cpu);
    return hf_wire_is_good(rest) ? board : NULL;
}
