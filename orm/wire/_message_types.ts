/** The types of messages, by their letter. Those of the two directions overlap. */

export const bind = 0x42; // B
export const close = 0x43; // C
export const describe = 0x44; // D
export const execute = 0x45; // E
export const flush = 0x48; // H
export const parse = 0x50; // P
export const query = 0x51; // Q
export const sync = 0x53; // S
export const terminate = 0x58; // X
export const password = 0x70; // p
export const copyData = 0x64; // d
export const copyDone = 0x63; // c
export const copyFail = 0x66; // f
