/** Returns what a text holds, or `undefined` if it is not JSON. The type is not checked. */
export function tryParseJson<T>(text: string): T | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Whether a text is valid JSON. */
export function isJson(text: string): boolean {
  return tryParseJson(text) !== undefined;
}
