/**
 * Prepares the syntax tree of a CEL expression for `program.ts`: checks its names and depth, and makes its loops spend
 * from the budget in `meter.ts`. A loop is a comprehension, which is what macros such as `map` and `filter` expand to.
 */
import type { parse } from '@bufbuild/cel'
import { LOOP } from './meter.ts'

type Expr = NonNullable<ReturnType<typeof parse>['expr']>

const MAX_DEPTH = 100
/** How many nodes of a loop's body cost one step in each iteration. */
const NODES_PER_STEP = 20

/** CEL's type names, as in `type(x) == string`. */
const TYPES = ['bool', 'int', 'uint', 'double', 'string', 'bytes', 'list', 'map', 'null_type', 'type']
/** Operators that are built into the planner. */
const OPERATORS = ['_[_]', '_?_:_', '_&&_', '_||_', '@not_strictly_false']

interface Scope {
  readonly names: readonly string[]
  readonly hasFunction: (name: string) => boolean
}

/** A problem in an expression. `problem` quotes only the expression. */
interface NodeProblem {
  readonly problem: string
  /** The ID of the node that has the problem. Undefined when it concerns the whole expression. */
  readonly id: bigint | undefined
}

/** Finds the first unknown name or function, or excessive nesting. */
export function problemIn(expr: Expr, scope: Scope, depth = 0): NodeProblem | undefined {
  if (depth > MAX_DEPTH) return { problem: `nests deeper than ${MAX_DEPTH}`, id: undefined }
  const problem = nodeProblem(expr.exprKind, scope)
  if (problem !== undefined) return { problem, id: expr.id }
  const { exprKind } = expr
  const loop = exprKind.case === 'comprehensionExpr' ? [exprKind.value.iterVar, exprKind.value.accuVar] : []
  const inner = { ...scope, names: [...scope.names, ...loop] }
  for (const child of childrenOf(expr)) {
    const found = problemIn(child, inner, depth + 1)
    if (found !== undefined) return found
  }
  return undefined
}

function nodeProblem(kind: Expr['exprKind'], { names, hasFunction }: Scope): string | undefined {
  switch (kind.case) {
    case 'identExpr': {
      const { name } = kind.value
      return names.includes(name) || TYPES.includes(name) ? undefined : `unknown name ${JSON.stringify(name)}`
    }
    case 'callExpr': {
      const name = kind.value.function
      return OPERATORS.includes(name) || hasFunction(name)
        ? undefined
        : `unknown function ${JSON.stringify(name)}`
    }
    case 'structExpr': {
      const { messageName } = kind.value
      return messageName === '' ? undefined : `unknown type ${JSON.stringify(messageName)}`
    }
    default:
      return undefined
  }
}

function childrenOf({ exprKind }: Expr): readonly Expr[] {
  switch (exprKind.case) {
    case 'selectExpr':
      return present(exprKind.value.operand)
    case 'callExpr':
      return present(exprKind.value.target, ...exprKind.value.args)
    case 'listExpr':
      return exprKind.value.elements
    case 'structExpr':
      return exprKind.value.entries.flatMap(({ keyKind, value }) =>
        present(keyKind.case === 'mapKey' ? keyKind.value : undefined, value),
      )
    case 'comprehensionExpr': {
      const { iterRange, accuInit, loopCondition, loopStep, result } = exprKind.value
      return present(iterRange, accuInit, loopCondition, loopStep, result)
    }
    default:
      return []
  }
}

const present = (...parts: readonly (Expr | undefined)[]): readonly Expr[] =>
  parts.filter((child) => child !== undefined)

/** Makes every loop charge for its iterations. Changes the tree in place. */
export function meterLoops(expr: Expr): void {
  for (const child of childrenOf(expr)) meterLoops(child)
  if (expr.exprKind.case !== 'comprehensionExpr') return
  const loop = expr.exprKind.value
  const { iterRange } = loop
  if (iterRange === undefined) return
  const nodes = present(loop.loopCondition, loop.loopStep).reduce((sum, child) => sum + nodesIn(child), 0)
  const { id } = iterRange
  loop.iterRange = node(id, {
    case: 'callExpr',
    value: {
      $typeName: 'cel.expr.Expr.Call',
      function: LOOP,
      args: [iterRange, integer(id, Math.ceil(nodes / NODES_PER_STEP))],
    },
  })
}

const nodesIn = (expr: Expr): number => childrenOf(expr).reduce((sum, child) => sum + nodesIn(child), 1)

const node = (id: bigint, exprKind: Expr['exprKind']): Expr => ({ $typeName: 'cel.expr.Expr', id, exprKind })

const integer = (id: bigint, value: number): Expr =>
  node(id, {
    case: 'constExpr',
    value: { $typeName: 'cel.expr.Constant', constantKind: { case: 'int64Value', value: BigInt(value) } },
  })
