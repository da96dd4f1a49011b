/** The kinds of server messages that operations get. */

export const parseComplete = 0x31;
export const bindComplete = 0x32;
export const closeComplete = 0x33;
export const commandComplete = 0x43; // C
export const dataRow = 0x44; // D
export const error = 0x45; // E
export const copyIn = 0x47; // G
export const copyOut = 0x48; // H
export const emptyQuery = 0x49; // I
export const copyBoth = 0x57; // W
export const rowDescription = 0x54; // T
export const readyForQuery = 0x5a; // Z
export const copyDone = 0x63; // c
export const copyData = 0x64; // d
export const noData = 0x6e; // n
export const portalSuspended = 0x73; // s
export const parameterDescription = 0x74; // t
