/** The private parts of `cache` that other units' tests use. */
export { crc16 } from "./_key_slot.ts";
