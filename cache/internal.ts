/** The parts of `cache` that other units of the package use. Users cannot import this file. */
export { keySlot, slotOfByteString, SLOTS } from "./redis_slots/key_slot.ts";
export { valueErrors } from "./_options.ts";
export { failFastCommands } from "./redis_slots/moving_slots.ts";
