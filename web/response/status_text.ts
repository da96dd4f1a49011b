import { STATUS_TEXT } from "@std/http/status";

/**
 * Returns the reason phrase of a status, such as `Not Found`.
 *
 * @example
 * ```ts
 * import { statusText } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(statusText(404), "Not Found");
 * ```
 *
 * @category Application
 */
export function statusText(status: number): string {
  return STATUS_TEXT[status as keyof typeof STATUS_TEXT] ?? `Status ${status}`;
}
