/** Renders the elements of Hono, without loading Hono. */

/** An element of `hono/jsx`, or a result of `hono/html`. */
export interface HonoElement {
  /** The mark of Hono's markup. */
  readonly isEscaped: true;
}

/** Hono's text, with the work that `Suspense`, `ErrorBoundary` and `css` leave for the end. */
interface HonoText {
  readonly callbacks?: readonly HonoCallback[];
}

type HonoCallback = (
  step: { phase: number; buffer: [string]; context: object },
) => Promise<HonoText | undefined> | undefined;

/** Tells Hono's callbacks that the page is sent whole, not as a stream. */
const WHOLE_PAGE = 1;

/** Returns whether `value` is Hono's markup. Parsed JSON can have the mark, but not the method. */
export function isHonoElement(value: unknown): value is HonoElement {
  return (value as HonoElement | undefined)?.isEscaped === true &&
    typeof value!.toString === "function" && value!.toString !== Object.prototype.toString;
}

/** Renders Hono's markup. Its `toString()` returns a promise if a component is async. */
export function renderHono(element: HonoElement): string | Promise<string> {
  const text: unknown = element instanceof String ? element : element.toString();
  const isDone = !(text instanceof Promise) && !(text as HonoText).callbacks?.length;
  return isDone ? String(text) : finishHono(text as HonoText);
}

async function finishHono(pending: HonoText | Promise<HonoText>): Promise<string> {
  const text = await pending;
  const step = { phase: WHOLE_PAGE, buffer: [String(text)] as [string], context: {} };

  // A callback edits the buffer, and its result may bring further callbacks.
  for (let callbacks = text.callbacks ?? []; callbacks.length > 0;) {
    const results = await Promise.all(callbacks.map((callback) => callback(step)));
    callbacks = results.flatMap((result) => result?.callbacks ?? []);
  }
  return step.buffer[0];
}
