import type { Context } from "../context.ts";
import type { FormState } from "./form_state.ts";

/**
 * The options of `validate()` for what a browser sends.
 *
 * @category Validation
 */
export interface FormOptions {
  /**
   * The time zone of the dates and times that have no offset, such as `"Europe/Berlin"`, or a
   * function that returns it for a request. A time that occurs twice is the earlier one, and a time
   * that the clocks skip is refused.
   *
   * @default {none: a time without an offset is refused}
   */
  // deno-lint-ignore no-explicit-any
  readonly timeZone?: string | ((context: Context<any, any>) => string | Promise<string>);
  /**
   * The names of the form's hand-written checkboxes, and of its lists of them. If one is absent, it is
   * `false` or empty, whatever its default is. `form.checkbox()` needs no entry.
   *
   * @default {none: an absent box is `false` only if it is required and has no default}
   */
  readonly checkboxes?: readonly string[];
  /**
   * Replaces or translates a message of the schema, of a violated rule or of `validate()` itself. The
   * message stays if it returns `undefined`.
   *
   * @default {none}
   */
  readonly translate?: (
    message: string,
    path: string,
    // deno-lint-ignore no-explicit-any
    context: Context<any, any>,
  ) => string | undefined;
  /**
   * Shows a refused form again, or the query if the route has no form. The status is 422 unless the
   * response names another.
   *
   * It also runs if the handler throws a `ValidationError` for the form, or a `DatabaseError` for a
   * rule that one of the form's fields has violated.
   *
   * @default {a problem document with status 400}
   */
  readonly onInvalid?: (
    // deno-lint-ignore no-explicit-any
    context: Context<any, any>,
    form: FormState,
  ) => Response | Promise<Response>;
}
