export { CallRewriter } from "./call_rewriter.ts";
export { inTestOrder } from "./test_order.ts";
