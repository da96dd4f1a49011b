/** Programs that the types of `parser` must accept. Nothing here runs. */
import { TokenStream } from "../../parser/mod.ts";

/** A subclass may have its own `index` and `attempt()`. */
export class Parser extends TokenStream {
  override index = 0;

  attempt(rule: () => boolean): boolean {
    return rule();
  }
}
