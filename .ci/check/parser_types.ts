/** Programs that the types of `parser` must accept. Nothing here runs. */
import { TokenStream } from "../../parser/mod.ts";

/** A subclass may have its own `attempt()`. */
export class Parser extends TokenStream {
  attempt(rule: () => boolean): boolean {
    return rule();
  }
}
