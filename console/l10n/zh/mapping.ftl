# Mapping a file's columns and values.
columns = 列
column = 列名
column-numbered = 第 { $n } 列
first-values = 前几个值
used-as = 用作
use-of = { $column } 的用途
not-used = 不使用
detect = 自动识别
unknown-values = “{ $column }”中的这些值是什么含义？
value = 值
meaning = 含义
meaning-of = { $value } 的含义
choose = 请选择…
use-meanings = 使用这些含义
