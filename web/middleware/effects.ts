/** The description that a built-in middleware gives `openApi()` of itself. */

/** The effects of a middleware that a client can see. */
export interface Effects {
  /** The statuses with which it refuses a request in plain text, or that have no body. */
  readonly statuses?: readonly number[];
  /** Whether it has those statuses for a method; by default for all. */
  readonly appliesTo?: (method: string) => boolean;
  /** The HTTP authentication scheme of its login, or `null` if a function finds the credentials. */
  readonly scheme?: string | null;
  /** The middleware of which each must admit a request. */
  readonly every?: readonly object[];
  /** The middleware of which one must admit a request. */
  readonly some?: readonly object[];
  /** The patterns and the functions that exempt a request from `every`. */
  readonly except?: readonly (string | object)[];
}

/** Attaches its effects to a middleware, and returns that. */
export function withEffects<Given extends object>(effects: Effects, middleware: Given): Given {
  return Object.assign(middleware, { "~effects": effects });
}

/** Returns the effects of a middleware; `undefined` for one that does not tell them. */
export function effectsOf(middleware: object): Effects | undefined {
  return Reflect.get(middleware, "~effects");
}
