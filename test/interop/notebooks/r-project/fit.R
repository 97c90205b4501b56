model <- lm(mpg ~ wt, data = mtcars)
cat(sprintf("slope %.4f\n", coef(model)[["wt"]]))
