/** How a browser sends the inputs of a form that were left empty. */

/** Whether a value stands for a file input without a file. A chosen file has a name, even if it is empty. */
export function isEmptyFile(value: unknown): boolean {
  return typeof value === "object" && (value as File)?.name === "" && (value as File).size === 0;
}

/** Whether a value stands for an input of any kind that was left empty. */
export function isEmptyInput(value: unknown): boolean {
  return value === "" || isEmptyFile(value);
}
