/** The hold on a view's segments, which keeps their files open. */
import type { View } from "./query/context.ts";

export function retain(view: View): View {
  for (const live of view.segments) {
    live.isFrozen = true;
    live.segment.retain();
  }
  return view;
}

export function release(view: View): void {
  for (const { segment } of view.segments) segment.release();
}
