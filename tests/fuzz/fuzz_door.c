/* What a ZooKeeper client or server sends: the same frames are found however the stream is cut, and
 * each can be asked everything.
 */
#include "door/frames.h"
#include "door/proxy/upstream.h"
#include "tests/fuzz/fuzz.h"

#include <string.h>

enum {
    TEXT_MAX = 1024,  /* of a setting */
    SESSION = 0x1000, /* as in the seeds */
};

/* Sizes and beginnings of all frames, mixed into one number. */
static uint64_t read_all(const uint8_t *data, size_t size, size_t step)
{
    struct hf_frames frames = {0};
    struct hf_connect_answer answer;
    uint8_t made[HF_FRAME_MADE_MAX];
    char address[HF_FRAME_HEAD_MAX];
    uint64_t sum = 0;
    int32_t error = 0;
    size_t taken;

    for (size_t at = 0; at < size; at += taken) {
        struct hf_bytes piece = {data + at, size - at < step ? size - at : step};
        enum hf_frames_found found = hf_frames_take(&frames, piece, &taken);
        hf_assert(taken <= piece.size);
        if (found == HF_FRAMES_BAD)
            return sum + 1;
        if (found != HF_FRAMES_WHOLE)
            continue;
        size_t head = frames.size < HF_FRAME_HEAD_MAX ? frames.size : HF_FRAME_HEAD_MAX;
        sum = sum * 31 + frames.size;
        for (size_t i = 0; i < head; i++)
            sum = sum * 31 + frames.head[i];
        sum += hf_frame_is_close(&frames);
        if (hf_frame_connect_answer(&frames, &answer))
            sum += answer.session;
        if (hf_frame_is_own_answer(&frames, &error))
            sum += (uint64_t)error;
        if (hf_frame_own_address((struct hf_bytes){frames.head, head}, SESSION, address,
                                 sizeof address)) {
            hf_assert(strlen(address) < head);
            sum += strlen(address);
        }
        if (hf_frame_reads_config(&frames))
            hf_assert(hf_frame_make_no_config(&frames, made) < 4 + (size_t)frames.size);
    }
    return sum;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hf_upstream servers;
    struct hf_error err;
    char text[TEXT_MAX];

    if (size < 1)
        return 0;
    uint64_t sum = read_all(data + 1, size - 1, size);
    hf_assert(read_all(data + 1, size - 1, (size_t)data[0] + 1) == sum);
    hf_assert(read_all(data + 1, size - 1, 1) == sum);
    size_t length = size - 1 < sizeof text - 1 ? size - 1 : sizeof text - 1;
    memcpy(text, data + 1, length);
    text[length] = '\0';
    if (hf_upstream_parse(text, &servers, &err) == HF_OK)
        hf_assert(servers.count > 0 && servers.at[0].host[0] != '\0');
    return 0;
}
