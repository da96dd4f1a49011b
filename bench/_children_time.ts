/** The CPU time of other programs, which only Linux tells. */
const TICK_MICROSECONDS = 10_000;
/** The place of `cutime` among the fields after the program's name; `cstime` follows it. */
const CHILDREN_FIELD = 13;

/** The CPU time of the children that have ended. */
export function childrenMicroseconds(): number {
  const fields = Deno.readTextFileSync("/proc/self/stat").split(") ")[1]!.split(" ").map(Number);
  return (fields[CHILDREN_FIELD]! + fields[CHILDREN_FIELD + 1]!) * TICK_MICROSECONDS;
}
