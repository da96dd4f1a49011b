/** Times, which are in the reader's zone, or in UTC after the switch. */
import { findAll, remembered } from "./dom.ts";

export const isUtc: boolean = remembered("zone") === "UTC";
export const zoneName: string = isUtc ? "UTC" : Intl.DateTimeFormat().resolvedOptions().timeZone;
export const offsetAt = (ms: number): number =>
  isUtc ? 0 : new Date(ms).getTimezoneOffset() * -60000;
/** Writes a time like 2025-01-10 14:32:07.250. */
export const stamp = (ms: number): string =>
  new Date(ms + offsetAt(ms)).toJSON()?.replace("T", " ").slice(0, 23) ?? "";
export const timeOfDay = (ms: number): string => stamp(ms).slice(11, 19);

/** Rewrites the times that the server wrote in UTC, to the same precision. */
export function localizeTimes(root: ParentNode): void {
  for (const node of findAll(root, "time:not([title])")) {
    node.textContent = stamp(Date.parse(node.textContent.replace(" ", "T") + "Z")).slice(
      0,
      node.textContent.length,
    );
    node.title = zoneName;
  }
}
