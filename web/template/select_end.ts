/**
 * The key under which `form.field()` tells a `<select>` in JSX how to end. The function is called
 * after the options are written, and returns the rest of the element.
 */
export const SELECT_END: unique symbol = Symbol("end of a select");

/** The key under which `form.input()` gives an `<input>` in JSX the HTML that follows it. */
export const AFTER_INPUT: unique symbol = Symbol("after an input");

/** The attributes of a control that may have these keys. */
export interface ControlProps {
  readonly [AFTER_INPUT]?: string;
  readonly [SELECT_END]?: (isMultiple: boolean) => string;
}
