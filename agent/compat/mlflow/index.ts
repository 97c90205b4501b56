// MLflow's REST API (https://mlflow.org/docs/latest/api_reference/rest-api.html). docs/reference/compatibility.md lists the differences.
import { artifactRoutes } from './artifacts.ts'
import { experimentRoutes } from './experiments.ts'
import { loggedModelRoutes } from './logged-models.ts'
import { modelVersionRoutes } from './model-versions.ts'
import { registeredModelRoutes } from './registered-models.ts'
import type { MlflowRoute } from './route.ts'
import { runRoutes } from './runs.ts'

/** The version of MLflow that the differential test compares with. */
export const mlflowVersion = '3.18.2'

/** The key is the method, and the path below /mlflow/api/2.0/. */
export const mlflowRoutes: Readonly<Record<string, MlflowRoute>> = {
  ...experimentRoutes,
  ...runRoutes,
  ...loggedModelRoutes,
  ...artifactRoutes,
  ...registeredModelRoutes,
  ...modelVersionRoutes,
}
