/** The templates' rules of escaping, which JSX follows too. */
export { attributeKind, type Context, ContextError, scanText, TEXT } from "./_context.ts";
export {
  BLOCKED_URL,
  escapeMarkup,
  type Escaper,
  escaperFor,
  isTrusted,
  toText,
} from "./_escape.ts";
