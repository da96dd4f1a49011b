/** Every built-in type but the array types, and nothing else. */
export { int2vector, oidvector } from "./array.ts";
export { bit, varbit } from "./bit.ts";
export { bytea, uuid } from "./bytes.ts";
export { date, time, timestamp, timestamptz, timetz } from "./datetime.ts";
export { float4, float8 } from "./float.ts";
export { box, path, point } from "./geometry.ts";
export * from "./integer.ts";
export { interval } from "./interval.ts";
export { json, jsonb } from "./json.ts";
export { jsonpath } from "./jsonpath.ts";
export { cidr, inet } from "./network.ts";
export { numeric } from "./numeric.ts";
export * from "./pseudo.ts";
export { record } from "./row.ts";
export { bpchar, char, citext, name, text, varchar } from "./text.ts";
export * from "./object_ids.ts";
