// Compares byte arrays natively. Vitest compares them element by element, which for the suite's 1.8 MB
// exceeds the test's timeout on a busy host.
import { expect } from "vitest";

expect.addEqualityTesters([
  (a, b) => (a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : undefined),
]);
