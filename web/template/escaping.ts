/** The templates' rules of escaping, which JSX follows too. */
export {
  type AttributeKind,
  attributeKind,
  DROPS_FIRST_NEWLINE,
  isBooleanAttribute,
  keepFirstNewline,
  takesWords,
} from "./html_attributes.ts";
export { canRunCode } from "./_address.ts";
export { BLOCKED_CSS, isCssValue } from "./_css.ts";
export { type Context, ContextError, scanText, TEXT } from "./_context.ts";
export {
  BLOCKED_URL,
  escapeMarkup,
  type Escaper,
  escaperFor,
  isTrusted,
  toText,
} from "./_escape.ts";
