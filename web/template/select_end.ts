/**
 * The key under which `form.field()` tells a `<select>` in JSX how to end. The function is called
 * after the options are written, and returns the rest of the element.
 */
export const SELECT_END: unique symbol = Symbol("end of a select");

/** The attributes of a `<select>` that may have {@linkcode SELECT_END}. */
export interface SelectProps {
  readonly [SELECT_END]?: (isMultiple: boolean) => string;
}
