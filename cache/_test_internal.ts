/** The private parts of `cache` that other units' tests use. */
export { crc16 } from "./redis_slots/key_slot.ts";
