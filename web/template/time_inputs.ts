/** The values of the inputs for dates and times (HTML, section 2.3.5). */

const LOCAL_PARTS = /^(?<day>\d{4}-\d\d(?:-\d\d)?)?T?(?<clock>\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?)?/;

/** Whether an `<input>` of this type holds a date or a time. */
export function isTimeInput(type: string): boolean {
  return type === "datetime-local" || type === "date" || type === "month" || type === "time";
}

/**
 * Returns the part of a local time in ISO 8601 that such an input takes. A browser leaves the input
 * empty for any more, such as a fourth decimal or a zone.
 */
export function timeInputText(type: string, text: string): string {
  const { day, clock } = LOCAL_PARTS.exec(text)!.groups!;
  if (type === "time") return clock ?? text;
  if (day === undefined) return text;
  if (type === "datetime-local") return `${day}T${clock ?? "00:00"}`;
  return type === "month" ? day.slice(0, 7) : day;
}
