const responseOfBody = /* @__PURE__ */ new WeakMap<ReadableStream, Response>();

/**
 * Returns a response's body for use without that response. Node.js cancels an unread body when it
 * collects the response that `fetch()` gave with it, so the body keeps that response alive.
 */
export function takeBody(response: Response): Response["body"] {
  const { body } = response;
  // A copy has no URL, and must not take the original's place.
  if (body && response.url) responseOfBody.set(body, response);
  return body;
}
