#!/bin/bash
exec kafka-run-class kafka.tools.StorageTool "$@"
