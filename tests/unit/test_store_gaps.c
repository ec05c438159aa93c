/* No later gap and no limit may take the protection of a recorded gap away. */
#include "tests/lib/hf_test.h"

#include "gc/store_gaps.h"

#define DAY_MS UINT64_C(86400000)

Test(store_gaps, a_gap_of_a_wrong_clock_does_not_hide_a_real_one)
{
    struct hf_store_gaps gaps = {.count = 0};

    hf_store_gaps_add(&gaps, (struct hf_store_gap){DAY_MS, 1000 * DAY_MS});
    hf_store_gaps_add(&gaps, (struct hf_store_gap){10 * DAY_MS, 50 * DAY_MS});
    cr_assert_eq(hf_store_gaps_age_start(&gaps, 11 * DAY_MS, 51 * DAY_MS), 50 * DAY_MS);
    cr_assert_eq(hf_store_gaps_age_start(&gaps, 9 * DAY_MS, 51 * DAY_MS), 9 * DAY_MS);
}

Test(store_gaps, a_full_list_still_covers_each_gap)
{
    const uint64_t days = 3 * HF_STORE_GAPS_MAX;
    struct hf_store_gaps gaps = {.count = 0};

    for (uint64_t day = 1; day <= days; day++)
        hf_store_gaps_add(&gaps, (struct hf_store_gap){day * DAY_MS, day * DAY_MS + 1000});
    for (uint64_t day = 1; day <= days; day++) {
        const uint64_t start_ms = hf_store_gaps_age_start(&gaps, day * DAY_MS, days * DAY_MS);
        cr_assert_geq(start_ms, day * DAY_MS + 1000);
        if (day > days - HF_STORE_GAPS_MAX + 1)
            cr_assert_eq(start_ms, day * DAY_MS + 1000);
    }
}

Test(store_gaps, a_second_read_of_a_daemon_adds_nothing)
{
    const struct hf_store_gaps read = {{{1, 2}, {3, 4}}, 2};
    struct hf_store_gaps gaps = read;

    hf_store_gaps_append(&gaps, &read);
    cr_assert_eq(gaps.count, 2);
}

Test(store_gaps, a_value_in_an_unknown_format_covers_all_earlier_time)
{
    const struct hf_store_gaps written = {{{2 * DAY_MS, 3 * DAY_MS}}, 1};
    hf_auto_buf struct hf_buf value = HF_BUF(64);
    struct hf_store_gaps gaps = {.count = 0};

    hf_store_gaps_encode(&written, &value);
    cr_assert(hf_store_gaps_decode(&gaps, hf_buf_bytes(&value), 9 * DAY_MS));
    cr_assert_eq(hf_store_gaps_age_start(&gaps, 2 * DAY_MS, 9 * DAY_MS), 3 * DAY_MS);
    cr_assert_eq(hf_store_gaps_age_start(&gaps, DAY_MS, 9 * DAY_MS), DAY_MS);
    const struct hf_bytes unknown[] = {
        {value.data, 0}, {value.data, value.size - 1}, {(const uint8_t *)"\2", 1}};
    for (size_t i = 0; i < HF_COUNT_OF(unknown); i++) {
        gaps.count = 0;
        cr_assert_not(hf_store_gaps_decode(&gaps, unknown[i], 9 * DAY_MS));
        cr_assert_eq(hf_store_gaps_age_start(&gaps, DAY_MS, 9 * DAY_MS), 9 * DAY_MS);
    }
}
