// What it costs to load a page of products over three imaginary networks.

const PRODUCTS = 200;
const PRODUCT_KB = 2;
const PRODUCTS_PER_REQUEST = 1;

function load(
  name: string,
  roundTripMs: number,
  kbPerMs: number,
  loss: number,
): void {
  const requests = Math.ceil(PRODUCTS / PRODUCTS_PER_REQUEST);
  const waitingMs = requests * roundTripMs;
  const transferMs = (PRODUCTS * PRODUCT_KB) / kbPerMs;
  // The page is complete only if every request succeeds.
  const broken = 1 - (1 - loss) ** requests;
  console.log(`${name}: ${(waitingMs + transferMs).toFixed(0)} ms`);
  console.log(`  ${(broken * 100).toFixed(1)}% of pages are incomplete`);
}

load("Same machine", 0.05, 1000, 0);
load("Same data centre", 0.5, 100, 0.00001);
load("Phone, across an ocean", 150, 2, 0.001);
