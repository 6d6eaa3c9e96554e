// A row of buttons of which at most one is chosen.

import type { VNode } from "preact";
import { Button } from "./button";
import "./segments.css";

interface Segment<Value> {
  value: Value;
  label: string;
  attributes?: object;
}

export function Segments<Value>({ label, options, value, onChoose }: { label: string; options: Segment<Value>[]; value?: Value; onChoose(value: Value): void }): VNode {
  return (
    <div class="segments" role="group" aria-label={label}>
      {options.map((one) => <Button small kind="quiet" aria-pressed={one.value === value} {...one.attributes} onClick={() => onChoose(one.value)}>{one.label}</Button>)}
    </div>
  );
}
