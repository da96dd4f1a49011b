/** Reads one header of a request without making `Headers` of all, where its server allows that. */

/** The property of a request that holds its {@linkcode FieldReader}. */
export const FIELD_READER = /* @__PURE__ */ Symbol("field reader");

/** Returns `undefined` where only the request's `headers` can tell. */
export type FieldReader = (request: Request, name: string) => string | null | undefined;

/** The same as `request.headers.get(name)`, for a name in lower case. */
export function requestField(request: Request, name: string): string | null {
  const value = (request as { [FIELD_READER]?: FieldReader })[FIELD_READER]?.(request, name);
  return value === undefined ? request.headers.get(name) : value;
}
